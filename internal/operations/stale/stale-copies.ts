import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import {
  pendingStatus,
  type RotationSource,
  sourceName,
  type TalosOperation,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import {
  encryptionOf,
  extractBundle,
  type SecretsBundle,
  STATE_LIMITS,
  secretsFingerprint,
} from '../../../pkg/bundle/index.ts';
import { gitTopOf, readLimited } from '../../../pkg/files/index.ts';
import { documentPath } from '../../store/directory/document-files.ts';
import { ownFiles } from '../../store/directory/layout.ts';
import { bundleNames, type ClusterStore, type EmbeddedStore, ENCRYPTION_PATCH_DOCUMENT } from '../../store/index.ts';
import { type Origin, readOrigin } from '../import/origin.ts';
import { type EncryptedCopy, encryptedCopiesOf } from './encrypted-copies.ts';
import { findFiles, secretsMatcher } from './stale-files.ts';

const LISTED_FILES = 30;

/**
 * The annotation that lists the stale files that an operation's plan found, in a cluster directory. A later search
 * could not find them, because it no longer knows the old secrets.
 */
const STALE_FILES_ANNOTATION = 'ichor.maesh.dev/stale-files';
const REMEMBERED_FILES = 200;

/** A copy of the cluster's secrets that a rotation does not update. */
export interface StaleCopy {
  readonly what: string;
  readonly refresh: string;
  /** The files that `what` names. */
  readonly files?: readonly string[];
  /** The `bundle-export` that `refresh` refers to. It writes a new file, so it also works after the next rotation. */
  readonly export?: { readonly format: string };
  /** Set if the copy follows by itself once the owner has taken this step after the rotation. */
  readonly step?: string;
  /** The encrypted file that the bundle may have been decrypted from. `readReaders` has its warning and its step. */
  readonly source?: string;
}

/** A planned rotation, or a stored one. */
export type Rotation = Pick<TalosOperation, 'spec'> & Partial<Pick<TalosOperation, 'metadata'>>;

/** Copies that may exist where Ichor cannot search. */
export const COPIES_ELSEWHERE: StaleCopy = {
  what: 'Machine configs, Terraform state, autoscaler and cloud user data, and backups kept elsewhere',
  refresh: 'Regenerate them from the new bundle before you apply a config or add a node.',
};

/**
 * The copies that are known for a cluster directory: the imported source, and files with one of its secrets below the
 * directory, below the source's directory, or elsewhere in their git work trees. For a stored operation, also the files
 * that its plan named, unless they are gone. The bundle that a rotation goes to is not stale.
 */
export async function staleCopiesOf(store: EmbeddedStore, rotation?: Rotation): Promise<StaleCopy[]> {
  const to = rotation?.spec.rotation?.to;
  const { directory } = store;
  const document = await store.readBundle();
  const origin = await readOrigin(directory);
  const projects = [...new Set([directory, dirname(origin?.path ?? document.path)])];
  const tops = await Promise.all(projects.map((project) => gitTopOf(project).catch(() => undefined)));
  const roots = [...new Set([...projects, ...tops.filter((top) => top !== undefined)])];
  const { sources, others } = await encryptedCopiesOf(store, directory, rotation?.spec.rotation);
  const isOwn = ownFiles(directory);
  const named = [document.path, origin?.path, ...sources.map(({ path }) => path)];
  const skips = (path: string): boolean => named.includes(path) || isOwn(path);
  const found = await findFiles({ roots, skips }, await secretsMatcher(store, document.bundle));
  const unused = bundleNames(directory)
    .map((name) => join(directory, name))
    .filter((path) => existsSync(path) && !skips(path));
  const files: string[] = [];
  for (const path of new Set([
    ...plannedFiles(rotation).filter((path) => existsSync(path)),
    ...found.files,
    ...unused,
  ])) {
    if (!(to && (await holdsSource(path, document.bundle, to)))) files.push(path);
  }
  const has = (name: string): boolean => projects.some((project) => existsSync(join(project, name)));
  const copies = origin === undefined ? [] : [sourceCopy(origin)].map((copy) => (to ? replacedBy(copy, to) : copy));
  if (files.length > 0) {
    const refresh = has('talconfig.yaml')
      ? 'In a patch, update only the old value. Then regenerate machine configs with talhelper genconfig, and update any other copy.'
      : `Regenerate ${files.length === 1 ? 'it' : 'them'} from the new bundle.`;
    copies.push({ what: listed(files), refresh, files });
  }
  if (!found.isComplete) {
    copies.push({
      what: `Possibly more files in ${roots.join(' or ')}, where Ichor did not search every file`,
      refresh: 'Regenerate any other machine configs there.',
    });
  }
  const unread = others.filter((each) => !files.includes(each.path) && mayChange(each, rotation));
  if (unread.length > 0) {
    const [subject, object] = unread.length === 1 ? ['It is', 'it'] : ['They are', 'them'];
    const refresh = `${subject} encrypted. If this cluster uses ${object}, update ${object} from the new bundle.`;
    copies.push({ what: listed(unread.map(({ path }) => path)), refresh });
  }
  for (const { path } of sources)
    copies.push({
      what: path,
      refresh: `If it is this cluster's, encrypt the new ${basename(document.path)} into it.`,
      source: path,
    });
  return [...copies, ...(await otherCheckouts(store))];
}

/** The copies of a directory's SOPS bundle that follow from a push. */
export async function otherCheckouts(store: ClusterStore): Promise<StaleCopy[]> {
  if (store.directory === undefined) return [];
  const { encryption, path } = await store.readBundle();
  if (encryption !== 'sops') return [];
  const patch = documentPath(store.directory, ENCRYPTION_PATCH_DOCUMENT);
  const more = (await store.listDocuments()).includes(ENCRYPTION_PATCH_DOCUMENT) ? `, and ${patch}` : '';
  return [
    {
      what: `Other checkouts of ${basename(path)}`,
      refresh: `Commit and push the updated file${more}, if its recipients are right.`,
      step: `Commit and push ${basename(path)}${more}, if its recipients are right. Until then, only this checkout has the new keys.`,
    },
  ];
}

/** A talosconfig or a kubeconfig becomes stale only with its CA. */
function mayChange({ holds }: EncryptedCopy, rotation: Rotation | undefined): boolean {
  if (rotation === undefined || (holds !== 'talosconfig' && holds !== 'kubeconfig')) return true;
  const targets = targetsOfOperation({ spec: rotation.spec, status: pendingStatus() });
  return targets.includes(holds === 'talosconfig' ? 'talos' : 'kubernetes');
}

function listed(files: readonly string[]): string {
  const more = files.length > LISTED_FILES ? ` and ${files.length - LISTED_FILES} more` : '';
  return files.slice(0, LISTED_FILES).join(', ') + more;
}

/** Builds the annotation that records the paths of the stale files on an operation. */
export function staleAnnotations(copies: readonly StaleCopy[]): Record<string, string> {
  const files = copies.flatMap((copy) => copy.files ?? []).slice(0, REMEMBERED_FILES);
  return files.length === 0 ? {} : { [STALE_FILES_ANNOTATION]: files.map((path) => pathToFileURL(path)).join(' ') };
}

function plannedFiles(operation: Rotation | undefined): string[] {
  const urls = operation?.metadata?.annotations[STALE_FILES_ANNOTATION]?.split(' ') ?? [];
  return urls.filter((url) => url.startsWith('file:///')).map((url) => fileURLToPath(url));
}

async function holdsSource(path: string, current: SecretsBundle, { fingerprint }: RotationSource): Promise<boolean> {
  try {
    const bytes = await readLimited(path, STATE_LIMITS.bytes);
    if (encryptionOf(bytes, path) !== undefined) return false;
    const { document } = await extractBundle(bytes, { path, successorOf: current, chosen: fingerprint });
    return secretsFingerprint(document.bundle) === fingerprint;
  } catch {
    // Ignore the parse error: most files with a cluster secret do not contain a complete bundle.
    return false;
  }
}

/** The advice for a stale copy in a `--to` rotation. It suggests no export, because the user has the new bundle. */
function replacedBy({ what }: StaleCopy, to: RotationSource): StaleCopy {
  return { what, refresh: `Apply no config from it. Once the cluster matches ${sourceName(to)}, switch to that.` };
}

function sourceCopy({ kind, path, resource }: Origin): StaleCopy {
  const exported = (format: string): Pick<StaleCopy, 'export'> => ({ export: { format } });
  if (kind === 'terraform') {
    const what = `The Terraform state (${resource ?? path ?? 'machine_secrets'})`;
    const refresh =
      'Do not apply until the state has the new bundle: talos_machine would restore the old configs. Export it and follow the printed steps:';
    return { what, refresh, ...exported('terraform') };
  }
  if (kind === 'pulumi') {
    const refresh =
      'Do not run pulumi up until the stack has the new bundle: it would restore the old configs. Replace its talos.machine.Secrets resource by importing this export:';
    return { what: `The Pulumi stack (${resource ?? path ?? 'machineSecrets'})`, refresh, ...exported('talosctl') };
  }
  if (kind === 'cluster-api') {
    const refresh = 'Export the Secrets and follow the printed steps:';
    return { what: `The Cluster API Secret ${resource ?? 'CLUSTER-talos'}`, refresh, ...exported('cluster-api') };
  }
  if (path === undefined) {
    const what = 'The password manager or template that the bundle was piped from';
    return { what, refresh: 'Store the changed fields there:', ...exported('changed-fields') };
  }
  const what = `The imported file ${path}`;
  if (kind === 'machine-config') return { what, refresh: 'Regenerate it from the new bundle.' };
  return { what, refresh: 'Replace it with this export:', ...exported('original') };
}
