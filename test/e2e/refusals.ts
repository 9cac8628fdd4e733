import { request } from 'node:https';
import { join } from 'node:path';
import {
  type Certificate,
  type CertificateAndKey,
  etcdClientProfile,
  frontProxyClientProfile,
  issueLeaf,
  toPkcs8,
} from '../../pkg/pki/index.ts';
import { folderOf } from '../support/folder.ts';
import { run } from '../support/run.ts';
import { toolPath } from '../tools/tools.ts';

/** The server to try, the CA that signs the client certificate, and the CA that signed the server's certificate. */
export interface ClientTrial {
  /** `https://host:port` */
  readonly server: string;
  /** The CA that signs a temporary client certificate for this attempt. */
  readonly signer: CertificateAndKey;
  /** The CA that the client trusts to verify the server. */
  readonly serverCa: Certificate;
}

/** Whether a server accepted a client certificate, with the output of the tool that tried it. */
export interface ClientVerdict {
  readonly accepted: boolean;
  readonly said: string;
}

/**
 * Matches etcdctl's output when a server refuses its certificate. That is a TLS alert, or a broken connection if
 * etcdctl was still writing when the server closed (both seen on etcd 3.7.3). A broken connection shows a refusal only
 * if the same server accepts another certificate, so callers must also try one.
 */
export const TLS_REFUSAL = /tls: .*certificate|broken pipe|connection reset by peer/;

const ETCD_ATTEMPTS = 10;

/**
 * Reads a key through `etcdctl` with a client certificate from this CA. With TLS 1.3, etcd refuses a client only after
 * the handshake, so only an answered call counts as accepted. A command that times out is inconclusive and is retried.
 */
export async function tryEtcdClient({ server, signer, serverCa }: ClientTrial): Promise<ClientVerdict> {
  return withEtcdFiles(signer, serverCa, async (flags) => {
    const args = [...flags, `--endpoints=${server}`, '--command-timeout=5s', 'get', 'ichor-trial'];
    for (let attempt = 1; ; attempt += 1) {
      const { code, stdout, stderr } = await run(toolPath('etcdctl'), args, { timeoutMs: 30_000 });
      const said = `${stdout}${stderr}`;
      if (code === 0 || TLS_REFUSAL.test(said) || attempt === ETCD_ATTEMPTS) return { accepted: code === 0, said };
    }
  });
}

/** Runs `etcdctl endpoint health` on these members, with a client certificate from this CA. */
export async function etcdHealth(
  servers: readonly string[],
  { signer, serverCa }: Omit<ClientTrial, 'server'>,
): Promise<ClientVerdict> {
  return withEtcdFiles(signer, serverCa, async (flags) => {
    const args = [...flags, `--endpoints=${servers.join(',')}`, '--command-timeout=20s', 'endpoint', 'health'];
    const { code, stdout, stderr } = await run(toolPath('etcdctl'), args, { timeoutMs: 60_000 });
    return { accepted: code === 0, said: `${stdout}${stderr}` };
  });
}

async function withEtcdFiles<T>(
  signer: CertificateAndKey,
  serverCa: Certificate,
  work: (flags: readonly string[]) => Promise<T>,
): Promise<T> {
  const leaf = await issueLeaf(signer, etcdClientProfile({ now: Date.now() }));
  await using folder = await folderOf({
    'ca.crt': serverCa.pem,
    'client.crt': leaf.certificate.pem,
    'client.key': toPkcs8(leaf.key).expose(),
  });
  const file = (name: string): string => join(folder.path, name);
  // The `await` is needed, because the certificate files are removed when this function returns.
  return await work([`--cacert=${file('ca.crt')}`, `--cert=${file('client.crt')}`, `--key=${file('client.key')}`]);
}

/**
 * Requests a namespace as an administrator, the way the aggregation layer would: with a front-proxy certificate from
 * this CA and X-Remote-* headers. Only the status matters: 200 if the API server trusts the certificate, and 401 if
 * not.
 */
export async function tryFrontProxy({ server, signer, serverCa }: ClientTrial): Promise<number> {
  const leaf = await issueLeaf(signer, frontProxyClientProfile({ now: Date.now() }));
  return new Promise((resolve, reject) => {
    const asked = request(
      `${server}/api/v1/namespaces/default`,
      {
        headers: { 'X-Remote-User': 'ichor-trial', 'X-Remote-Group': 'system:masters' },
        ca: serverCa.pem,
        cert: leaf.certificate.pem,
        key: toPkcs8(leaf.key).expose(),
        agent: false,
        timeout: 10_000,
      },
      (answer) => {
        resolve(answer.statusCode ?? 0);
        answer.destroy();
      },
    );
    asked.on('timeout', () => asked.destroy(new Error(`no answer from ${server} in 10 s`)));
    asked.on('error', reject);
    asked.end();
  });
}
