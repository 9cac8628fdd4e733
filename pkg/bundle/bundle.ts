import {
  type CaTarget,
  type CertificateAndKey,
  type ClusterIdentity,
  type EncryptionKey,
  type JoinSecrets,
  Secret,
  type ServiceAccountKey,
} from '../pki/index.ts';

/** The order in which targets are written, listed and hashed. */
export const CA_TARGETS: readonly CaTarget[] = ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator'];

/** The rotation targets that are keys rather than certificate authorities. */
export type KeyTarget = 'etcd-encryption' | 'service-account';

/** Every secret of a Talos cluster, as `talosctl gen secrets` generates them, parsed and validated. */
export interface SecretsBundle {
  /** An opaque text: base64 of 32 bytes, URL-safe before Talos 1.14. */
  readonly clusterId: string;
  /** Base64 of 32 bytes. */
  readonly clusterSecret: Secret<'cluster-secret'>;
  /** The token with which a kubelet joins: `abcdef.0123456789abcdef`. */
  readonly bootstrapToken: Secret<'token'>;
  /** The token with which a worker asks trustd for a certificate. Talos generates it in the same form. */
  readonly trustdToken: Secret<'token'>;
  /** Base64 of the key that encrypts Secrets in etcd, provider secretbox. */
  readonly secretboxEncryptionSecret?: Secret<'encryption-key'>;
  /** Base64 of the key that encrypts Secrets in etcd, provider aescbc (clusters created before Talos 1.3). */
  readonly aescbcEncryptionSecret?: Secret<'encryption-key'>;
  /** The CA of the Talos API (`certs.os`). */
  readonly talos: CertificateAndKey;
  /** The CA of the Kubernetes API (`certs.k8s`). */
  readonly kubernetes: CertificateAndKey;
  /** The CA of etcd (`certs.etcd`). */
  readonly etcd: CertificateAndKey;
  /** The front-proxy CA (`certs.k8saggregator`). */
  readonly aggregator: CertificateAndKey;
  /** The key that signs service-account tokens (`certs.k8sserviceaccount`). */
  readonly serviceAccount: ServiceAccountKey;
}

/** New secrets for a bundle. A secret that is not listed stays unchanged. */
export type BundleReplacements = {
  readonly [Target in CaTarget]?: CertificateAndKey;
} & {
  /** The new encryption key, for secretbox or aescbc: only those have a bundle field. Talos derives the key's name. */
  readonly 'etcd-encryption'?: EncryptionKey;
  readonly 'service-account'?: ServiceAccountKey;
  readonly join?: JoinSecrets;
};

/** All three join secrets of a bundle. */
export function joinSecretsOf(bundle: SecretsBundle): {
  readonly talosToken: Secret<'token'>;
  readonly bootstrapToken: Secret<'token'>;
  readonly clusterIdentity: ClusterIdentity;
} {
  return {
    talosToken: bundle.trustdToken,
    bootstrapToken: bundle.bootstrapToken,
    clusterIdentity: { id: Secret.of('cluster-id', bundle.clusterId), secret: bundle.clusterSecret },
  };
}

/** The CA of `target` in `bundle`. */
export function caOf(bundle: SecretsBundle, target: CaTarget): CertificateAndKey {
  return target === 'kubernetes-aggregator' ? bundle.aggregator : bundle[target];
}

/** The bundle with its service-account key as its file has it, which is how releases before 0.13.0 fingerprinted it. */
export function asWritten(bundle: SecretsBundle): SecretsBundle {
  return { ...bundle, serviceAccount: bundle.serviceAccount.asWritten ?? bundle.serviceAccount };
}

/** Returns the bundle with the replacements applied. Writes nothing. */
export function withReplacements(bundle: SecretsBundle, replacements: BundleReplacements): SecretsBundle {
  const { secretboxEncryptionSecret, aescbcEncryptionSecret, ...rest } = bundle;
  const { talosToken, bootstrapToken, clusterIdentity } = replacements.join ?? {};
  return {
    ...rest,
    clusterId: clusterIdentity?.id.expose() ?? bundle.clusterId,
    clusterSecret: clusterIdentity?.secret ?? bundle.clusterSecret,
    bootstrapToken: bootstrapToken ?? bundle.bootstrapToken,
    trustdToken: talosToken ?? bundle.trustdToken,
    talos: replacements.talos ?? bundle.talos,
    kubernetes: replacements.kubernetes ?? bundle.kubernetes,
    etcd: replacements.etcd ?? bundle.etcd,
    aggregator: replacements['kubernetes-aggregator'] ?? bundle.aggregator,
    serviceAccount: replacements['service-account'] ?? bundle.serviceAccount,
    ...encryptionSecrets({ secretboxEncryptionSecret, aescbcEncryptionSecret }, replacements['etcd-encryption']),
  };
}

type EncryptionSecrets = {
  readonly secretboxEncryptionSecret?: Secret<'encryption-key'> | undefined;
  readonly aescbcEncryptionSecret?: Secret<'encryption-key'> | undefined;
};

/**
 * The bundle's encryption fields after a rotation to `key`. A new secretbox key replaces both keys. A new aescbc key
 * replaces the aescbc key or, if there is none, the secretbox key.
 */
function encryptionSecrets(
  held: EncryptionSecrets,
  key: EncryptionKey | undefined,
): Pick<SecretsBundle, 'secretboxEncryptionSecret' | 'aescbcEncryptionSecret'> {
  let { secretboxEncryptionSecret: secretbox, aescbcEncryptionSecret: aescbc } = held;
  if (key?.provider === 'secretbox') [secretbox, aescbc] = [key.secret, undefined];
  if (key?.provider === 'aescbc') [secretbox, aescbc] = [aescbc === undefined ? undefined : secretbox, key.secret];
  return {
    ...(secretbox === undefined ? {} : { secretboxEncryptionSecret: secretbox }),
    ...(aescbc === undefined ? {} : { aescbcEncryptionSecret: aescbc }),
  };
}
