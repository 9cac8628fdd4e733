import { clientKeyInUse, Secret } from '../../pki/index.ts';
import type { ResolvedCredentials } from './client.ts';
import { LoginError, type LoginPlugin, runLoginPlugin } from './login-process.ts';

/** One run of a login plugin. */
interface Login {
  readonly credentials: Promise<ResolvedCredentials>;
  /** When the plugin must run again, in ms since the epoch. */
  until: number;
  hasSucceeded: boolean;
}

/** The logins of this process. They outlast a client, because a kubeconfig is loaded many times. */
const LOGINS = new Map<string, Login>();

/** How long a failure is kept, so that a retry of the call does not ask the user again. */
const FAILURE_MS = 10_000;

/** How long credentials that have already expired are used, so that one call does not log in several times. */
const SHORTEST_MS = 1_000;

/** The credentials of a login plugin. It runs again only after they have expired or been rejected. */
export function logIn(plugin: LoginPlugin): Promise<ResolvedCredentials> {
  const { clock } = plugin;
  const known = LOGINS.get(keyOf(plugin));
  if (known !== undefined && clock.now() < known.until) return known.credentials;
  async function run(): Promise<ResolvedCredentials> {
    try {
      const { expiresAt, ...credentials } = readCredential(await runLoginPlugin(plugin));
      login.until = Math.max(expiresAt, clock.now() + SHORTEST_MS);
      login.hasSucceeded = true;
      return credentials;
    } catch (error) {
      login.until = clock.now() + FAILURE_MS;
      throw error;
    }
  }
  const login: Login = { credentials: run(), until: Number.POSITIVE_INFINITY, hasSucceeded: false };
  LOGINS.set(keyOf(plugin), login);
  return login.credentials;
}

/** Drops credentials that the server has rejected. */
export function forgetLogin(plugin: LoginPlugin): void {
  if (LOGINS.get(keyOf(plugin))?.hasSucceeded) LOGINS.delete(keyOf(plugin));
}

function keyOf({ exec, cluster }: LoginPlugin): string {
  return JSON.stringify([exec, exec.provideClusterInfo && cluster]);
}

function readCredential(output: string): ResolvedCredentials & { readonly expiresAt: number } {
  const { token, clientCertificateData, clientKeyData, expirationTimestamp = '' } = statusIn(output);
  const pair = clientCertificateData &&
    clientKeyData && {
      certificatePem: clientCertificateData,
      key: clientKeyInUse(Secret.of('private-key', clientKeyData)),
    };
  if (!token && !pair) throw new LoginError('the login plugin printed no ExecCredential with a token or a certificate');
  return {
    ...(token && { token: Secret.of('bearer-token', token.trim()) }),
    ...pair,
    expiresAt: Date.parse(expirationTimestamp) || Number.POSITIVE_INFINITY,
  };
}

function statusIn(output: string): Readonly<Partial<Record<string, string>>> {
  try {
    const fields = Object.entries<string>(JSON.parse(output).status);
    return Object.fromEntries(fields.filter(([, value]) => typeof value === 'string'));
  } catch {
    // The parser's message would quote the output, which may hold a token.
    return {};
  }
}
