import { probeCredentials } from '../../../pkg/kube/index.ts';
import { joinAddress } from '../../../pkg/net/index.ts';
import { type Certificate, Secret, type TokenProbe } from '../../../pkg/pki/index.ts';
import type { Connections } from '../ports.ts';

/** A token, and the kube-apiserver to try it on. */
export interface BearerProbe {
  /** The control plane's address inside the cluster. */
  readonly host: string;
  readonly port: number;
  /** The token is sent only to a server with a certificate from one of these CAs. */
  readonly trust: readonly Certificate[];
  readonly token: Secret;
}

const PROBE_MS = 5_000;

/** Whether one kube-apiserver accepts a bearer token alone. A session's connections apply its routes and proxy. */
export async function probeBearerToken(
  connections: Pick<Connections, 'kube'>,
  { host, port, trust, token }: BearerProbe,
): Promise<TokenProbe> {
  const credentials = { kind: 'token', token: Secret.of('bearer-token', token.expose()) } as const;
  const client = connections.kube({ server: `https://${joinAddress({ host, port })}`, trust, credentials });
  try {
    return await probeCredentials(client, { deadlineMs: PROBE_MS });
  } finally {
    client.close();
  }
}
