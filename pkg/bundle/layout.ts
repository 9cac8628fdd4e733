import type { YAMLMap } from 'yaml';
import type { CaTarget } from '../pki/index.ts';
import type { Source } from './source.ts';

/** How a file names its fields. talhelper uses the names of `talosctl gen secrets`. */
export type BundleFormat = 'talosctl' | 'terraform' | 'pulumi';

/** The CAs of a bundle in the order in which `talosctl` writes them. */
export const CAS_IN_FILE_ORDER: readonly CaTarget[] = ['etcd', 'kubernetes', 'kubernetes-aggregator', 'talos'];

/** A path from the object that holds the bundle down to one value. */
export type FieldPath = readonly string[];

/** The field path of each secret in one bundle file format. */
export interface Layout {
  readonly format: BundleFormat;
  readonly clusterId: FieldPath;
  readonly clusterSecret: FieldPath;
  readonly bootstrapToken: FieldPath;
  readonly secretbox: FieldPath;
  readonly aescbc: FieldPath;
  readonly trustdToken: FieldPath;
  readonly serviceAccountKey: FieldPath;
  readonly cas: Readonly<Record<CaTarget, { readonly certificate: FieldPath; readonly key: FieldPath }>>;
}

/** `talosctl gen secrets` 1.9 to 1.14 and talhelper's `gensecret` (pkg/machinery/config/generate/secrets). */
export const TALOSCTL_LAYOUT: Layout = {
  format: 'talosctl',
  clusterId: ['cluster', 'id'],
  clusterSecret: ['cluster', 'secret'],
  bootstrapToken: ['secrets', 'bootstraptoken'],
  secretbox: ['secrets', 'secretboxencryptionsecret'],
  aescbc: ['secrets', 'aescbcencryptionsecret'],
  trustdToken: ['trustdinfo', 'token'],
  serviceAccountKey: ['certs', 'k8sserviceaccount', 'key'],
  cas: {
    talos: { certificate: ['certs', 'os', 'crt'], key: ['certs', 'os', 'key'] },
    kubernetes: { certificate: ['certs', 'k8s', 'crt'], key: ['certs', 'k8s', 'key'] },
    etcd: { certificate: ['certs', 'etcd', 'crt'], key: ['certs', 'etcd', 'key'] },
    'kubernetes-aggregator': {
      certificate: ['certs', 'k8saggregator', 'crt'],
      key: ['certs', 'k8saggregator', 'key'],
    },
  },
};

/** The attribute `machine_secrets` of Terraform's `talos_machine_secrets` (schema in the provider's documentation). */
export const TERRAFORM_LAYOUT: Layout = {
  format: 'terraform',
  clusterId: ['cluster', 'id'],
  clusterSecret: ['cluster', 'secret'],
  bootstrapToken: ['secrets', 'bootstrap_token'],
  secretbox: ['secrets', 'secretbox_encryption_secret'],
  aescbc: ['secrets', 'aescbc_encryption_secret'],
  trustdToken: ['trustdinfo', 'token'],
  serviceAccountKey: ['certs', 'k8s_serviceaccount', 'key'],
  cas: {
    talos: { certificate: ['certs', 'os', 'cert'], key: ['certs', 'os', 'key'] },
    kubernetes: { certificate: ['certs', 'k8s', 'cert'], key: ['certs', 'k8s', 'key'] },
    etcd: { certificate: ['certs', 'etcd', 'cert'], key: ['certs', 'etcd', 'key'] },
    'kubernetes-aggregator': {
      certificate: ['certs', 'k8s_aggregator', 'cert'],
      key: ['certs', 'k8s_aggregator', 'key'],
    },
  },
};

/** The `machineSecrets` of Pulumi's Talos provider, which has Terraform's names in camel case. */
export const PULUMI_LAYOUT: Layout = {
  ...TERRAFORM_LAYOUT,
  format: 'pulumi',
  bootstrapToken: ['secrets', 'bootstrapToken'],
  secretbox: ['secrets', 'secretboxEncryptionSecret'],
  aescbc: ['secrets', 'aescbcEncryptionSecret'],
  serviceAccountKey: ['certs', 'k8sServiceaccount', 'key'],
  cas: {
    ...TERRAFORM_LAYOUT.cas,
    'kubernetes-aggregator': {
      certificate: ['certs', 'k8sAggregator', 'cert'],
      key: ['certs', 'k8sAggregator', 'key'],
    },
  },
};

/** The position and layout of a bundle inside a file. */
export interface BundlePlace {
  readonly source: Source;
  readonly map: YAMLMap;
  readonly layout: Layout;
  /** The prefix for field paths in messages. Empty if the bundle is the whole file. */
  readonly prefix: string;
}
