import { type Target, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import {
  type BundleDocument,
  bundleFields,
  bundleFromParts,
  CA_TARGETS,
  caOf,
  createEnvelope,
  exportFingerprint,
  type SecretsBundle,
  TALOSCTL_LAYOUT,
  terraformJsonFromParts,
} from '../../../pkg/bundle/index.ts';
import type { CaTarget } from '../../../pkg/pki/index.ts';
import type { Inventory } from '../../rotation/history/custody.ts';
import type { ClusterStore } from '../../store/index.ts';
import { OperationError } from '../error.ts';
import { clusterApiSecrets } from './cluster-api.ts';
import { inventoryOf, inventoryOfExport, labelFor } from './inventory.ts';

/**
 * - `original`: the stored file, still encrypted if it is.
 * - `talosctl`: the decrypted layout of `talosctl gen secrets`, which `terraform import` also reads.
 * - `terraform-json`: the decrypted JSON of Terraform's `machine_secrets`.
 * - `changed-fields`: a decrypted JSON object of the fields that rotations have changed.
 */
export type ExportFormat = 'original' | 'talosctl' | 'terraform-json' | 'changed-fields';

/** How to export a bundle. */
export interface ExportOptions {
  /** The destination, for errors. */
  readonly path: string;
  readonly format?: ExportFormat;
  /** Encrypts the export for these age recipients only. */
  readonly recipients?: readonly string[] | undefined;
  /** The export that this one replaces. In the default format, its retired keys are carried over. */
  readonly earlier?: BundleDocument | undefined;
}

/** An export. Only `bytes` is secret. */
export interface ExportedBundle {
  readonly bytes: Uint8Array;
  readonly encrypted: boolean;
  readonly inventory: Inventory;
  /** What the owner must know to use it. */
  readonly notes?: readonly string[];
  readonly fingerprint: string;
  readonly certificates: readonly { readonly name: CaTarget; readonly fingerprint: string }[];
}

/** Exports the bundle of a cluster. Errors: `refused` for `changed-fields` if no rotation has completed. */
export async function exportBundle(
  store: Pick<ClusterStore, 'readBundle' | 'listOperations'>,
  options: ExportOptions & {
    /** A bundle to export instead of the stored one. Applies only to the format `talosctl`. */
    readonly bundle?: SecretsBundle | undefined;
  },
): Promise<ExportedBundle> {
  const { format = 'original' } = options;
  const document = await store.readBundle();
  const { bundle } = document;
  if (format === 'original') return exportDocument(document, options);
  if (format === 'talosctl') return exportDocument(bundleFromParts(options.bundle ?? bundle, options), options);
  if (format === 'terraform-json') return exportDocument(terraformJsonFromParts(bundle, options), options);
  const rotated = (await store.listOperations())
    .filter(({ status }) => status.completedAt !== undefined)
    .flatMap((operation) => targetsOfOperation(operation));
  if (rotated.length === 0) {
    const advice = 'To export every field, use --format talosctl.';
    throw new OperationError('refused', 'no completed rotation is recorded for this cluster', advice);
  }
  const changed = new Set(rotated.flatMap(fieldsOf).map((field) => field.join('.')));
  const fields = bundleFields(bundle)
    .map(([field, value]) => [field.join('.'), value] as const)
    .filter(([name]) => changed.has(name));
  const json = Buffer.from(`${JSON.stringify(Object.fromEntries(fields), undefined, 2)}\n`);
  return { ...(await exportPlain(json, bundle, options)), notes: decodingNotes(rotated) };
}

/** The documents of Talos 1.14 and later that take as plain PEM what a bundle has as base64. */
const PEM_DOCUMENTS: readonly (readonly [Target, string])[] = [
  ['kubernetes', 'KubeAPIServerCAConfig'],
  ['kubernetes-aggregator', 'KubeAggregatorCAConfig'],
  ['service-account', 'KubeServiceAccountConfig'],
  ['etcd', 'EtcdCAConfig'],
];

function decodingNotes(rotated: readonly Target[]): string[] {
  const uses = PEM_DOCUMENTS.filter(([target]) => rotated.includes(target)).map(([target, kind]) => {
    const names = fieldsOf(target).map((field) => field.join('.'));
    return `${names.join(' and ')} for ${kind}`;
  });
  if (uses.length === 0) return [];
  return [
    `the values fit secrets.yaml as they are. If your template is a machine config with one of these documents, which take PEM, first decode with base64 -d: ${uses.join('; ')}`,
  ];
}

/** Exports the Secrets of Cluster API's Talos bootstrap provider for the Cluster of this name. */
export function exportClusterApi(
  bundle: SecretsBundle,
  cluster: string,
  options: ExportOptions,
): Promise<ExportedBundle> {
  return exportPlain(Buffer.from(clusterApiSecrets(bundle, cluster)), bundle, options);
}

/** Exports a bundle as it is, or encrypted for other recipients. */
export async function exportDocument(document: BundleDocument, options: ExportOptions): Promise<ExportedBundle> {
  // A damaged document must not stop the export of the others.
  const inventory = await inventoryOfExport(document).catch(() => inventoryOf(document.bundle));
  if (options.recipients !== undefined) return exportPlain(document.expose(), document.bundle, options, inventory);
  return {
    bytes: await document.write(),
    encrypted: document.encrypted,
    inventory,
    ...fingerprintsOf(document.bundle),
  };
}

async function exportPlain(
  plain: Uint8Array,
  bundle: SecretsBundle,
  options: ExportOptions,
  held?: Inventory,
): Promise<ExportedBundle> {
  const { recipients, path } = options;
  const inventory = held ?? (await inventoryOf(bundle));
  const label = labelFor(inventory, recipients ?? [], options.format === 'changed-fields');
  const sealed = recipients && (await createEnvelope({ recipients }, { armored: true, label }).seal(plain, path));
  return { bytes: sealed ?? plain, encrypted: sealed !== undefined, inventory, ...fingerprintsOf(bundle) };
}

function fingerprintsOf(bundle: SecretsBundle): Pick<ExportedBundle, 'fingerprint' | 'certificates'> {
  return {
    fingerprint: exportFingerprint(bundle),
    certificates: CA_TARGETS.map((name) => ({ name, fingerprint: caOf(bundle, name).certificate.fingerprint })),
  };
}

function fieldsOf(target: Target): (readonly string[])[] {
  if (target === 'talos-token') return [TALOSCTL_LAYOUT.trustdToken];
  if (target === 'bootstrap-token') return [TALOSCTL_LAYOUT.bootstrapToken];
  if (target === 'cluster-identity') return [TALOSCTL_LAYOUT.clusterId, TALOSCTL_LAYOUT.clusterSecret];
  if (target === 'etcd-encryption') return [TALOSCTL_LAYOUT.secretbox, TALOSCTL_LAYOUT.aescbc];
  if (target === 'service-account') return [TALOSCTL_LAYOUT.serviceAccountKey];
  return Object.values(TALOSCTL_LAYOUT.cas[target]);
}
