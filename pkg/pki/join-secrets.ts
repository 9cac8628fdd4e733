import { hash, randomBytes } from 'node:crypto';
import type { Fingerprint } from './certificate.ts';
import { Secret } from './secret.ts';

/** The secrets with which a node joins a cluster. */
export const JOIN_TARGETS = ['talos-token', 'bootstrap-token', 'cluster-identity'] as const;

export type JoinTarget = (typeof JOIN_TARGETS)[number];

/** `cluster.id` and `cluster.secret`. The ID alone allows overwriting discovery records, so it is a secret too. */
export interface ClusterIdentity {
  readonly id: Secret<'cluster-id'>;
  readonly secret: Secret<'cluster-secret'>;
}

/** Some or all of the join secrets. */
export interface JoinSecrets {
  /** `machine.token`, with which a worker gets its certificate from trustd. */
  readonly talosToken?: Secret<'token'> | undefined;
  /** `cluster.token`, with which a kubelet gets its client certificate. */
  readonly bootstrapToken?: Secret<'token'> | undefined;
  readonly clusterIdentity?: ClusterIdentity | undefined;
}

export type JoinFingerprints = Readonly<Partial<Record<JoinTarget, Fingerprint>>>;

type Random = (length: number) => Uint8Array;

/** New values in the formats of `talosctl gen secrets`. Both halves of a token are new. */
export function newJoinSecrets(targets: readonly JoinTarget[], random: Random = randomBytes): JoinSecrets {
  const token = (): Secret<'token'> => {
    const text = randomText(22, random);
    return Secret.of('token', `${text.slice(0, 6)}.${text.slice(6)}`);
  };
  const key = (): string => Buffer.from(random(32)).toString('base64');
  return {
    ...(targets.includes('talos-token') && { talosToken: token() }),
    ...(targets.includes('bootstrap-token') && { bootstrapToken: token() }),
    ...(targets.includes('cluster-identity') && { clusterIdentity: clusterIdentity(key(), key()) }),
  };
}

/** Random digits and lower-case letters. They are drawn from 256 random bits, so the modulo bias is negligible. */
function randomText(length: number, random: Random): string {
  const number = BigInt(`0x${Buffer.from(random(32)).toString('hex')}`);
  return number.toString(36).padStart(length, '0').slice(-length);
}

/** Wraps the two values of an identity. */
export function clusterIdentity(id: string, secret: string): ClusterIdentity {
  return { id: Secret.of('cluster-id', id), secret: Secret.of('cluster-secret', secret) };
}

/** The names of the join secrets that are present in `secrets`. */
export function joinTargetsOf(secrets: JoinSecrets): JoinTarget[] {
  const present = joinFingerprints(secrets);
  return JOIN_TARGETS.filter((target) => present[target] !== undefined);
}

/** A copy of `secrets` with only the join secrets that `targets` names. */
export function pickJoinSecrets(secrets: JoinSecrets, targets: readonly JoinTarget[]): JoinSecrets {
  const { talosToken, bootstrapToken, clusterIdentity: identity } = secrets;
  return {
    ...(talosToken && targets.includes('talos-token') && { talosToken }),
    ...(bootstrapToken && targets.includes('bootstrap-token') && { bootstrapToken }),
    ...(identity && targets.includes('cluster-identity') && { clusterIdentity: identity }),
  };
}

/** A SHA-256 digest of each value that is present. Safe to print and store. */
export function joinFingerprints(secrets: JoinSecrets): JoinFingerprints {
  const { talosToken, bootstrapToken, clusterIdentity: identity } = secrets;
  return {
    ...(talosToken && { 'talos-token': digest(talosToken.expose()) }),
    ...(bootstrapToken && { 'bootstrap-token': digest(bootstrapToken.expose()) }),
    ...(identity && { 'cluster-identity': identityDigest(identity) }),
  };
}

/**
 * Hashes the cluster ID and the decoded cluster secret. Nodes report the secret as bytes, so the digest must not depend
 * on how its base64 was wrapped.
 */
function identityDigest({ id, secret }: ClusterIdentity): Fingerprint {
  return digest(`${id.expose()}\n${Buffer.from(secret.expose(), 'base64').toString('hex')}`);
}

function digest(text: string): Fingerprint {
  return hash('sha256', `ichor join secret\n${text}`) as Fingerprint;
}

/** The public half of a bootstrap token, which names its Secret and its user. */
export function bootstrapTokenId(token: Secret<'token'>): string {
  const [id = '', secret] = token.expose().split('.');
  return secret === undefined ? '' : id;
}

/**
 * The result of trying a token against a server. The outcome is `unknown` if the server is not trusted, or if its
 * answer says nothing about the token.
 */
export interface TokenProbe {
  readonly outcome: 'accepted' | 'refused' | 'unreachable' | 'unknown';
  readonly message: string;
}

/** Whether a secret is long enough to search for. Talos also runs with ones that any text could contain by chance. */
export function isSearchable(secret: string): boolean {
  return secret.length >= 8;
}
