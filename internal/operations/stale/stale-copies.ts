import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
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
import { readLimited } from '../../../pkg/files/index.ts';
import { decodeLossy, recogniseEncrypted } from '../../../pkg/yaml/index.ts';
import { printable } from '../../rotation/clients/printable.ts';
import { gapsInFile } from '../../store/directory/tracked-keys.ts';
import { gapsClause } from '../../store/directory/tracked-text.ts';
import { documentPath } from '../../store/files/document-files.ts';
import { ownFiles } from '../../store/files/layout.ts';
import { bundleNames, type ClusterStore, type EmbeddedStore, ENCRYPTION_PATCH_DOCUMENT } from '../../store/index.ts';
import { type Origin, readOrigin } from '../import/origin.ts';
import { type EncryptedCopy, encryptedCopiesOf, isBundle } from './encrypted-copies.ts';
import { type Exposure, exposureAdvice, exposuresOf } from './git-exposure.ts';
import { secretsMatcher } from './secrets-matcher.ts';
import { findFiles, withWorkTrees } from './stale-files.ts';
import { resourcesIn } from './terraform-states.ts';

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
}

/** A file that holds one of the secrets. */
interface StaleFile {
  readonly path: string;
  /** Set for a plain file that git would stage. */
  readonly exposure?: Exposure | undefined;
  /** Set for a Terraform state: the resources that generated this cluster's secrets. */
  readonly resources?: readonly string[] | undefined;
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
  const roots = await withWorkTrees(projects);
  const encrypted = await encryptedCopiesOf(store, directory, rotation?.spec.rotation);
  const isOwn = ownFiles(directory);
  const named = [document.path, origin?.path, ...encrypted.filter(isBundle).map(({ path }) => path)];
  const skips = (path: string): boolean => named.includes(path) || isOwn(path);
  const matches = await secretsMatcher(store, document.bundle);
  const found = await findFiles({ roots, skips }, matches);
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
  const hasTalhelper = projects.some((project) => existsSync(join(project, 'talconfig.yaml')));
  const examined = await examine([origin?.path ?? [], files].flat(), matches);
  const imported = examined.filter(({ path }) => path === origin?.path);
  const alike = Map.groupBy(
    examined.filter((file) => !imported.includes(file)),
    ({ exposure, resources }) => JSON.stringify([exposure, resources]),
  );
  // A state that was piped into the import may be one of the files.
  const isFound = !origin?.path && examined.some(({ resources }) => resources?.includes(origin?.resource ?? ''));
  const copies = [
    ...(origin && !isFound ? [withGitAdvice(sourceCopy(origin, to), imported)] : []),
    ...[...alike.values()].map((group) => withGitAdvice(foundCopy(group, to, hasTalhelper), group)),
  ];
  if (!found.isComplete) {
    copies.push({
      what: `Possibly more files in ${roots.join(' or ')}, where Ichor did not search every file`,
      refresh: 'Regenerate any other machine configs there.',
    });
  }
  const unread = encrypted.filter(({ path }) => !files.includes(path));
  return [...copies, ...unreadCopies(unread, rotation), ...(await otherCheckouts(store))];
}

async function examine(paths: readonly string[], matches: (text: string) => boolean): Promise<StaleFile[]> {
  const exposures = await exposuresOf(paths);
  const files: StaleFile[] = [];
  for (const path of paths) {
    // An imported file may be gone, or may have been a pipe, which a read would wait for.
    if (!(await stat(path).catch(() => undefined))?.isFile()) continue;
    const file = { path, exposure: exposures.get(path) };
    try {
      const text = decodeLossy(await readLimited(path, STATE_LIMITS.bytes));
      files.push(recogniseEncrypted(text) ? { path } : { ...file, resources: resourcesIn(text, path, matches) });
    } catch {
      // A file that cannot be read or parsed gets the general advice.
      files.push(file);
    }
  }
  return files;
}

/** The advice for files of one kind. */
function foundCopy(group: readonly StaleFile[], to: RotationSource | undefined, hasTalhelper: boolean): StaleCopy {
  const files = group.map(({ path }) => path);
  const resources = group[0]?.resources;
  if (resources === undefined) {
    const refresh = hasTalhelper
      ? 'In a patch, update only the old value. Then regenerate machine configs with talhelper genconfig, and update any other copy.'
      : `Regenerate ${pronoun(files)} from the new bundle.`;
    return { what: listed(files), refresh, files };
  }
  const what = `The Terraform state in ${listed(files)}`;
  if (resources.length > 0) {
    const resource = printable(resources.join(', '));
    return { ...sourceCopy({ kind: 'terraform', resource }, to), what: `${what} (${resource})`, files };
  }
  return {
    what,
    refresh: 'Do not apply until Terraform reads the new bundle: it could restore the old configs.',
    files,
  };
}

function withGitAdvice(copy: StaleCopy, files: readonly StaleFile[]): StaleCopy {
  const exposure = files[0]?.exposure;
  return exposure ? { ...copy, refresh: `${exposureAdvice(exposure, pronoun(files))} ${copy.refresh}` } : copy;
}

/** The advice for encrypted files. It has no command, because that could overwrite the keys of another cluster. */
export function unreadCopies(encrypted: readonly EncryptedCopy[], rotation: Rotation | undefined): StaleCopy[] {
  const paths = encrypted.filter((each) => mayChange(each, rotation)).map(({ path }) => path);
  if (paths.length === 0) return [];
  const refresh =
    paths.length === 1
      ? "It is encrypted. If it is this cluster's, update it from the new bundle before you decrypt it again."
      : "They are encrypted. Update those that are this cluster's from the new bundle before you decrypt them again.";
  return [{ what: listed(paths), refresh }];
}

/** The copies of a directory's SOPS bundle that follow from a push. */
export async function otherCheckouts(store: ClusterStore): Promise<StaleCopy[]> {
  if (store.directory === undefined) return [];
  const { encryption, path } = await store.readBundle();
  if (encryption !== 'sops') return [];
  const patch = documentPath(store.directory, ENCRYPTION_PATCH_DOCUMENT);
  const more = (await store.listDocuments()).includes(ENCRYPTION_PATCH_DOCUMENT) ? `, and ${patch}` : '';
  const gaps = await gapsInFile(path);
  const push = (file: string): string =>
    gaps
      ? `Do not commit ${file} as it is: its ${gapsClause(gaps)}. Encrypt it under a rule for every value. Then commit and push it${more}, if its recipients are right.`
      : `Commit and push ${file}${more}, if its recipients are right.`;
  return [
    {
      what: `Other checkouts of ${basename(path)}`,
      refresh: push('the updated file'),
      step: `${push(basename(path))} Until then, only this checkout has the new keys.`,
    },
  ];
}

/** A talosconfig or a kubeconfig becomes stale only with its CA. */
function mayChange({ holds }: EncryptedCopy, rotation: Rotation | undefined): boolean {
  if (rotation === undefined || (holds !== 'talosconfig' && holds !== 'kubeconfig')) return true;
  const targets = targetsOfOperation({ spec: rotation.spec, status: pendingStatus() });
  return targets.includes(holds === 'talosconfig' ? 'talos' : 'kubernetes');
}

function pronoun(files: readonly unknown[]): 'it' | 'them' {
  return files.length === 1 ? 'it' : 'them';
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

/** The advice for the source of a bundle. A tool that has generated the `--to` bundle needs no export. */
function sourceCopy(origin: Origin, to: RotationSource | undefined): StaleCopy {
  const copy = exportedTo(origin);
  if (to === undefined || !['terraform', 'pulumi', 'cluster-api'].includes(origin.kind)) return copy;
  const name = sourceName(to);
  const refresh = `Apply no config from it. If the same tool holds ${name}, switch to that once the cluster matches it. Otherwise: ${copy.refresh}`;
  return { ...copy, refresh };
}

function exportedTo({ kind, path, resource }: Origin): StaleCopy {
  const exported = (format: string): Pick<StaleCopy, 'export'> => ({ export: { format } });
  if (kind === 'terraform' && resource === undefined) {
    // The import saw no resource to replace. An ephemeral one leaves none, and its owner keeps the secrets as JSON.
    const refresh =
      'Do not apply until Terraform reads the new secrets: talos_machine would restore the old configs. In the file that it reads, replace only those secrets with this export, and keep any encryption:';
    const what = `The Terraform machine_secrets that were ${path === undefined ? 'piped into the import' : `imported from ${path}`}`;
    return { what, refresh, ...exported('terraform-json') };
  }
  if (kind === 'terraform') {
    const what = `The Terraform state (${resource})`;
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
