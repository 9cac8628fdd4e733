import { hash } from 'node:crypto';
import { CA_TARGETS, caOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import {
  type Certificate,
  clientKeyInUse,
  isSearchable,
  type JoinSecrets,
  keyFits,
  PkiError,
  type Secret,
  scanCertificatesInUse,
  verifyChain,
} from '../../../pkg/pki/index.ts';
import { readClusterIdDigests } from '../../store/backup-keys.ts';
import type { ClusterStore, DocumentStore } from '../../store/index.ts';
import { readJoinRecord } from '../../store/join-record.ts';
import { readKeyRecord } from '../../store/key-record.ts';
import { bundleEncryptionKeys, readCurrentKeys, readRetiredKeys } from '../../store/retired-keys.ts';

/** Whether a text shows a secret. */
export type Matcher = (text: string) => boolean;

/** A PEM block in base64, as a talosconfig and a kubeconfig hold it. */
const ENCODED_PEM = /LS0tLS1CRUdJTi[A-Za-z0-9+/]+/g;

/**
 * Matches text that contains one of the cluster's nine secrets, plain or in base64. It also matches earlier cluster IDs
 * and encryption keys, because an old config shares nothing with a fully rotated bundle.
 */
export async function secretsMatcher(
  store: Pick<DocumentStore, 'readDocument'>,
  bundle: SecretsBundle,
): Promise<Matcher> {
  const encryptionKeys = [...(await readCurrentKeys(store, bundle)), ...(await readRetiredKeys(store))];
  const hasSecret = matcherOf([...secretsOf(bundle), ...encryptionKeys.map(({ secret }) => secret)]);
  const clusterIds = new Set(await readClusterIdDigests(store, bundle));
  const hasClusterId = (text: string): boolean =>
    [...text.matchAll(/\b(?:id|clusterID)\\?["']?: *\\?["']?([\w+/-]{43}=)/g)].some(([, id = '']) =>
      clusterIds.has(hash('sha256', id)),
    );
  return (text) => hasSecret(text) || hasClusterId(text);
}

/** Matches only the secrets of this bundle, without those that `other` has too. */
export function bundleMatcher(bundle: SecretsBundle, other?: SecretsBundle): Matcher {
  const isInOther = matcherOf(other ? secretsOf(other) : []);
  return matcherOf(secretsOf(bundle).filter((secret) => !isInOther(secret.expose())));
}

/** Matches only the secrets in use, those of a rotation under way, and the key of an administrator of their CAs. */
export async function currentSecretsMatcher(store: ClusterStore, now: number): Promise<Matcher> {
  const { bundle, record } = await store.readState();
  // The status reports a damaged file by itself.
  const encryptionKeys = await readCurrentKeys(store, bundle).catch(() => []);
  const newKeys = (await readKeyRecord(store, bundle).catch(() => undefined))?.keys;
  const newJoin = (await readJoinRecord(store, bundle).catch(() => undefined))?.new;
  const cas = CA_TARGETS.flatMap((target) => [caOf(bundle, target), record?.targets[target] ?? []].flat());
  const hasSecret = matcherOf([
    ...secretsOf(bundle),
    ...cas.map(({ key }) => key),
    ...encryptionKeys.map(({ secret }) => secret),
    ...[newKeys?.['etcd-encryption']?.secret, newKeys?.['service-account']?.privateKey],
    ...joinSecretsIn(newJoin),
  ]);
  const roots = cas.map(({ certificate }) => certificate);
  return (text) => hasSecret(text) || hasAdminKey(text, roots, now);
}

function secretsOf(bundle: SecretsBundle): Secret[] {
  return [
    ...[bundle.trustdToken, bundle.bootstrapToken, bundle.clusterSecret, bundle.serviceAccount.privateKey],
    ...bundleEncryptionKeys(bundle).map(({ secret }) => secret),
    ...CA_TARGETS.map((target) => caOf(bundle, target).key),
  ];
}

function joinSecretsIn({ talosToken, bootstrapToken, clusterIdentity }: JoinSecrets = {}): (Secret | undefined)[] {
  return [talosToken, bootstrapToken, clusterIdentity?.secret];
}

function matcherOf(secrets: readonly (Secret | undefined)[]): Matcher {
  const values = secrets
    .flatMap((secret) => secret?.expose() ?? [])
    // Search for a private key by one line of its PEM block, which matches at any indentation.
    .flatMap((value) => (value.includes('-----BEGIN') ? (/^[A-Za-z0-9+/]{64}/m.exec(value) ?? []) : value));
  const needles = [...new Set(values)].filter(isSearchable).flatMap((value) => [value, ...base64Forms(value)]);
  return (text) => needles.some((needle) => text.includes(needle));
}

/** What a value looks like inside base64 text, at each of the three offsets that it can have. */
function base64Forms(value: string): string[] {
  return [0, 1, 2].map((skip) =>
    Buffer.from(value).toString('base64', skip, skip + Math.floor((value.length - skip) / 3) * 3),
  );
}

/** The certificate's issuer decides, because a context with an earlier key may still trust the current CA. */
function hasAdminKey(text: string, cas: readonly Certificate[], now: number): boolean {
  const blocks = [...new Set(text.match(ENCODED_PEM))].map((each) => Buffer.from(each, 'base64').toString());
  const keys = blocks.filter((block) => block.includes('PRIVATE KEY'));
  if (keys.length === 0) return false;
  return blocks
    .flatMap((block) => (keys.includes(block) ? [] : scanCertificatesInUse(block).certificates))
    .filter(({ subject }) => /os:admin|system:masters/.test(subject))
    .filter((leaf) => verifyChain(leaf, cas, { now: Math.max(now, leaf.notBefore), usage: 'client' }).ok)
    .some((leaf) => keys.some((key) => isKeyOf(leaf, key)));
}

function isKeyOf(certificate: Certificate, pem: string): boolean {
  try {
    return keyFits(certificate, clientKeyInUse(pem));
  } catch (error) {
    if (error instanceof PkiError) return false;
    throw error;
  }
}
