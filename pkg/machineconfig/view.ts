import type { Certificate, Fingerprint } from '../pki/index.ts';
import type { Access } from './access.ts';
import { apiServerPortOf } from './api-server-port.ts';
import type { CaHome } from './ca-home.ts';
import { readEncryption } from './encryption-rules.ts';
import { type ConfigProblem, newestKind, problemsOf } from './problems.ts';
import { clusterOf, type Role, roleOf } from './role.ts';
import { etcdHome } from './targets/etcd.ts';
import { kubernetesHome } from './targets/kubernetes.ts';
import { aggregatorHome } from './targets/kubernetes-aggregator.ts';
import { serviceAccountHome } from './targets/service-account.ts';
import { talosHome } from './targets/talos.ts';
import { scalarOf } from './yaml/nodes.ts';
import { documentOf } from './yaml/parse.ts';

/** Which documents hold the Kubernetes secrets: v1alpha1, the typed documents of Talos 1.14, or both. */
export type ConfigShape = 'legacy' | 'typed' | 'mixed';

/** The settings of one CA in a machine config. */
export interface CaView {
  readonly shape: 'legacy' | 'typed';
  /** The signing CA. On a worker, the CA that is trusted first, if it is set outside the accepted list. */
  readonly issuing: Certificate | undefined;
  /** Further certificates in the issuing CA's field. They do not sign, and make kube-controller-manager exit. */
  readonly besideIssuing: readonly Certificate[];
  readonly hasKey: boolean;
  /** The fingerprint of the key's public half. It equals that of the issuing certificate if the two match. */
  readonly keyFingerprint: Fingerprint | undefined;
  /** The accepted list as written, in order. The issuing CA is trusted even if it is not listed. */
  readonly accepted: readonly Certificate[];
}

/** The settings of the etcd CA in a machine config. */
export interface EtcdView {
  /** Every CA that etcd trusts, in the order of its trust file. The first signs. */
  readonly bundle: readonly Certificate[];
  /** The CAs in the accepted list of `EtcdCAConfig`. Absent for `cluster.etcd.ca`, which has no such list. */
  readonly accepted?: readonly Certificate[];
  readonly keyFingerprint: Fingerprint | undefined;
}

/** One encryption-at-rest rule, with key names but no secrets. */
export interface EncryptionRuleView {
  readonly resources: readonly string[];
  /**
   * The providers in order. The first one's first key encrypts. `identity` and providers such as `kms` have no keys.
   */
  readonly providers: readonly { readonly provider: string; readonly keys: readonly string[] }[];
}

/** The settings of the service-account key in a machine config. */
export interface ServiceAccountView {
  readonly shape: 'legacy' | 'typed';
  /** The fingerprint of the signing key's public half. Tokens that it signed are always accepted. */
  readonly issuer: Fingerprint;
  /** The additional accepted public keys, in order. */
  readonly accepted: readonly Fingerprint[];
  /** The issuer URL in tokens. In the v1alpha1 format, it is derived from the cluster endpoint. */
  readonly issuerUrl: string | undefined;
}

/** Everything about keys and trust in one machine configuration; no key bytes. */
export interface MachineConfigView {
  readonly role: Role;
  readonly shape: ConfigShape;
  /** The oldest Talos version that supports all documents in the config; `undefined` if every version does. */
  readonly minimumTalos: 'v1.14' | 'v1.15' | undefined;
  readonly talos: CaView;
  readonly kubernetes: CaView;
  /**
   * The aggregator CA. Only control planes have it, like `etcd`, `encryption`, `serviceAccount` and `apiServerPort`.
   */
  readonly aggregator: CaView | undefined;
  readonly etcd: EtcdView | undefined;
  readonly encryption:
    | { readonly shape: 'legacy' | 'typed'; readonly rules: readonly EncryptionRuleView[] }
    | undefined;
  readonly serviceAccount: ServiceAccountView | undefined;
  /** Where kube-apiserver listens: see {@link apiServerPortOf}. */
  readonly apiServerPort: number | undefined;
  readonly clusterName: string | undefined;
  readonly endpoint: string | undefined;
  readonly clusterId: string | undefined;
  /** The reasons why rendering would be refused. Empty for a valid configuration. */
  readonly problems: readonly ConfigProblem[];
}

/** Reads the keys and trust settings of a parsed config. @throws {MachineConfigError} for an invalid field value. */
export function viewOf(access: Access): MachineConfigView {
  const aggregator = aggregatorHome(access);
  const encryption = roleOf(access) === 'controlplane' ? readEncryption(access) : undefined;
  return {
    role: roleOf(access),
    shape: shapeOf(access),
    minimumTalos: newestKind(access)?.since,
    talos: caView(talosHome(access)),
    kubernetes: caView(kubernetesHome(access)),
    aggregator: aggregator === undefined ? undefined : caView(aggregator),
    etcd: etcdView(etcdHome(access)),
    encryption:
      encryption === undefined
        ? undefined
        : {
            shape: encryption.shape,
            rules: encryption.rules.map(({ resources, providers }) => ({
              resources,
              providers: providers.map(({ name, keys }) => ({ provider: name, keys: keys.map(({ key }) => key.name) })),
            })),
          },
    serviceAccount: serviceAccountView(access),
    apiServerPort: roleOf(access) === 'controlplane' ? apiServerPortOf(access) : undefined,
    ...identityOf(access),
    problems: problemsOf(access),
  };
}

function caView({ shape, issuing, accepted }: CaHome): CaView {
  return {
    shape,
    issuing: issuing?.certificates[0],
    besideIssuing: issuing?.certificates.slice(1) ?? [],
    hasKey: issuing?.hasKey ?? false,
    keyFingerprint: issuing?.keyFingerprint(),
    accepted: (accepted?.entries ?? []).flat().flatMap(({ certificate }) => certificate ?? []),
  };
}

function etcdView(home: CaHome | undefined): EtcdView | undefined {
  if (home?.issuing === undefined) return undefined;
  const { certificates } = home.issuing;
  const keyFingerprint = home.issuing.keyFingerprint();
  if (home.shape === 'legacy') return { bundle: certificates, keyFingerprint };
  const accepted = caView(home).accepted.filter(({ fingerprint }) => fingerprint !== certificates[0]?.fingerprint);
  return { bundle: [...certificates, ...accepted], accepted, keyFingerprint };
}

function serviceAccountView(access: Access): ServiceAccountView | undefined {
  const home = serviceAccountHome(access);
  if (home === undefined) return undefined;
  const document = documentOf(access.config, 'KubeServiceAccountConfig');
  const issuer = document && access.fields.map(document.map, 'issuer', 'KubeServiceAccountConfig.issuer');
  return {
    shape: home.shape === 'typed' ? 'typed' : 'legacy',
    issuer: home.issuer,
    accepted: (home.accepted?.entries ?? []).flat().map(({ id }) => id as Fingerprint),
    issuerUrl: issuer === undefined ? identityOf(access).endpoint : scalarOf(issuer, 'issuerURL'),
  };
}

function identityOf(access: Access): Pick<MachineConfigView, 'clusterName' | 'endpoint' | 'clusterId'> {
  const cluster = clusterOf(access);
  const controlPlane = cluster && access.fields.map(cluster, 'controlPlane', 'cluster.controlPlane');
  const document = documentOf(access.config, 'KubeClusterConfig')?.map;
  const identity = documentOf(access.config, 'DiscoveryIdentityConfig')?.map;
  return {
    clusterName: (document && scalarOf(document, 'clusterName')) ?? (cluster && scalarOf(cluster, 'clusterName')),
    endpoint: (document && scalarOf(document, 'endpoint')) ?? (controlPlane && scalarOf(controlPlane, 'endpoint')),
    // For the cluster ID, Talos prefers the legacy field. For the other values, the typed document wins.
    clusterId: (cluster && scalarOf(cluster, 'id')) ?? (identity && scalarOf(identity, 'clusterID')),
  };
}

const MATERIAL = [
  { kind: 'KubeAPIServerCAConfig', fields: ['ca', 'acceptedCAs'] },
  { kind: 'KubeAggregatorCAConfig', fields: ['aggregatorCA'] },
  { kind: 'KubeServiceAccountConfig', fields: ['serviceAccount'] },
  { kind: 'KubeEtcdEncryptionConfig', fields: ['secretboxEncryptionSecret', 'aescbcEncryptionSecret'] },
] as const;

function shapeOf(access: Access): ConfigShape {
  const cluster = clusterOf(access);
  const isTyped = MATERIAL.some(({ kind }) => documentOf(access.config, kind) !== undefined);
  const isLegacy = MATERIAL.some(({ kind, fields }) => {
    if (documentOf(access.config, kind) !== undefined) return false;
    return fields.some((field) => cluster?.has(field) === true);
  });
  if (isTyped && isLegacy) return 'mixed';
  return isTyped ? 'typed' : 'legacy';
}
