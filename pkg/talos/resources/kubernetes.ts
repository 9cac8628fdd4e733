import { NodenameSpec, SecretsStatusSpec, StaticPodStatusSpec } from '../../../proto/generated/talos/resources/k8s.ts';
import { KubernetesRootSpec } from '../../../proto/generated/talos/resources/secrets.ts';
import type { Certificate, Fingerprint } from '../../pki/index.ts';
import { type CertificatesOfKey, readAccepted, readAddress, readKeyFingerprint, readPair } from '../fields.ts';
import type { ResourceKind } from '../resource.ts';
import {
  type EncryptionEntry,
  type EncryptionKeyReference,
  encryptionKeyFingerprint,
  readEncryption,
} from './encryption.ts';

/**
 * The root secrets from which a control plane derives its Kubernetes PKI. Any change restarts the three static pods.
 */
export interface KubernetesRoot {
  readonly clusterName: string;
  readonly endpoint: string;
  readonly issuing: CertificatesOfKey | undefined;
  /** The accepted CAs, with the issuing CA first. */
  readonly accepted: readonly Certificate[];
  readonly aggregator: CertificatesOfKey | undefined;
  /** The accepted aggregator CAs. Only Talos 1.14 and later report them. */
  readonly acceptedAggregator: readonly Certificate[];
  readonly serviceAccountKey: Fingerprint | undefined;
  /** The fingerprints of the accepted service-account keys. Only Talos 1.14 and later report them. */
  readonly acceptedServiceAccountKeys: readonly Fingerprint[];
  /** The keys in the legacy config fields, with the names that Talos gives them: secretbox `key2`, aescbc `key1`. */
  readonly legacyEncryption: readonly EncryptionKeyReference[];
  /** The entries of the encryption config document of Talos 1.14. Empty if the node has none. */
  readonly encryption: readonly EncryptionEntry[];
  readonly issuerUrl: string;
  readonly apiServerIps: readonly string[];
}

export const KUBERNETES_ROOT: ResourceKind<KubernetesRoot> = {
  type: 'KubernetesRootSecrets.secrets.talos.dev',
  namespace: 'secrets',
  id: 'k8s',
  decode(bytes) {
    const spec = KubernetesRootSpec.decode(bytes);
    const where = 'KubernetesRootSecrets/k8s';
    return {
      clusterName: spec.name,
      endpoint: spec.endpoint?.fullPath ?? '',
      issuing: readPair(spec.issuingCa, `${where} issuingCA`),
      accepted: readAccepted(spec.acceptedCAs, `${where} acceptedCAs`),
      aggregator: readPair(spec.aggregatorCa, `${where} aggregatorCA`),
      acceptedAggregator: readAccepted(spec.acceptedAggregatorCAs, `${where} acceptedAggregatorCAs`),
      serviceAccountKey: readKeyFingerprint(spec.serviceAccount, `${where} serviceAccount`),
      acceptedServiceAccountKeys: spec.serviceAccountAcceptedKeys.flatMap(
        (key, index) => readKeyFingerprint(key, `${where} serviceAccountAcceptedKeys[${index}]`) ?? [],
      ),
      legacyEncryption: [
        ...legacyKey('secretbox', 'key2', spec.secretboxEncryptionSecret),
        ...legacyKey('aescbc', 'key1', spec.aescbcEncryptionSecret),
      ],
      encryption: readEncryption(spec.etcdEncryptionConfig, `${where} etcdEncryptionConfig`),
      issuerUrl: spec.issuerUrl,
      apiServerIps: spec.apiServerIps.map((address) => readAddress(address.ip)),
    };
  },
};

function legacyKey(provider: string, name: string, secret: string): EncryptionKeyReference[] {
  return secret === '' ? [] : [{ provider, name, fingerprint: encryptionKeyFingerprint(secret) }];
}

/** The name of this node's Kubernetes Node object. */
export const NODENAME: ResourceKind<{ readonly nodename: string }> = {
  type: 'Nodenames.kubernetes.talos.dev',
  namespace: 'k8s',
  id: 'nodename',
  decode: (bytes) => ({ nodename: NodenameSpec.decode(bytes).nodename }),
};

/** The status of a static pod as the node's kubelet reports it, refreshed every 15 s. IDs are `<ns>/<pod>`. */
export interface StaticPodStatus {
  readonly phase: string;
  readonly ready: boolean;
  /** When the pod's newest container started, in ms since the epoch. `undefined` if none is running. */
  readonly startedAt: number | undefined;
  readonly containerId: string;
  readonly restartCount: number;
}

export const STATIC_POD_STATUS: ResourceKind<StaticPodStatus> = {
  type: 'StaticPodStatuses.kubernetes.talos.dev',
  namespace: 'k8s',
  decode: (bytes) => readPodStatus(StaticPodStatusSpec.decode(bytes).podStatus ?? {}),
};

interface PodStatusDocument {
  readonly phase?: string;
  readonly conditions?: readonly { readonly type?: string; readonly status?: string }[];
  readonly containerStatuses?: readonly {
    readonly containerID?: string;
    readonly restartCount?: number;
    readonly state?: { readonly running?: { readonly startedAt?: string } };
  }[];
}

function readPodStatus(document: { readonly [key: string]: unknown }): StaticPodStatus {
  const status = document as PodStatusDocument;
  const container = status.containerStatuses?.[0];
  const startedAt = container?.state?.running?.startedAt;
  return {
    phase: status.phase ?? '',
    ready: status.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True') ?? false,
    startedAt: startedAt === undefined ? undefined : Date.parse(startedAt),
    containerId: container?.containerID ?? '',
    restartCount: container?.restartCount ?? 0,
  };
}

/** Whether Talos has written a set of files to disk, and from which version of their source resource. */
export interface WrittenStatus {
  readonly ready: boolean;
  readonly version: string;
  /**
   * The `caSetFingerprint` of the etcd CAs in the files. Set if Talos restarts the process that reads them when the CAs
   * change.
   */
  readonly etcdCas?: string;
}

/**
 * The resource that reports whether the static pods' secrets are on disk. Its `version` is that of `KubernetesSecrets`.
 * Talos copies it to a pod annotation, so a new version restarts the pods.
 */
export const SECRET_STATUS: ResourceKind<WrittenStatus> = {
  type: 'SecretStatuses.kubernetes.talos.dev',
  namespace: 'controlplane',
  id: 'static-pods',
  decode(bytes) {
    const { ready, version, etcdCaFingerprint } = SecretsStatusSpec.decode(bytes);
    return { ready, version, ...(etcdCaFingerprint && { etcdCas: etcdCaFingerprint }) };
  },
};
