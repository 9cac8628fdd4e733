import { existsSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { decodeText, parseYaml, stringAt, YAML_LIMITS } from '../../../pkg/yaml/index.ts';
import { StoreError } from '../error.ts';
import { EXPORTED_DOCUMENTS } from '../merge-documents.ts';
import type { CredentialName } from '../store.ts';

/** The names that talosctl, talhelper and topf users give a bundle. The first one that exists is used. */
export const BUNDLE_NAMES: readonly string[] = [
  'secrets.yaml',
  'talsecret.sops.yaml',
  'talsecret.sops.yml',
  'secrets.sops.yaml',
  'secrets.sops.yml',
  'talsecret.yaml',
  'talsecret.yml',
];

/** The directory that talhelper writes machine configs and the talosconfig to. */
export const RENDERED_DIRECTORY = 'clusterconfig';

/** Records where `ichor cluster import` read the bundle from. Holds no secret. */
export const ORIGIN_NAME = 'imported-from.json';

/** Records the TalosCluster that `ichor cluster register` handed the directory to. Holds no secret. */
export const REGISTRATION_NAME = 'registered-as.json';

/** Records the last export: the time of the last change that it has, then the fingerprints of the keys that it keeps. */
export const EXPORT_MARKER = 'bundle-exported';

/** Records where the last export went. Git ignores it, so a checkout cannot take it back. */
export const LAST_EXPORT = 'documents/last-export.json';

/** Whether a file in `documents/` is a copy of the bundle. This is no document name, so no listing includes it. */
export function isUnexportedCopy(name: string): boolean {
  return /^unexported\.[0-9a-f]{12}\.yaml$/.test(name);
}

/** The bundle that the directory's `topf.yaml` names with `secretsPath`, relative to the directory. Errors: `malformed`. */
export function topfBundleName(directory: string): string | undefined {
  const path = join(directory, 'topf.yaml');
  let text = '';
  try {
    const facts = statSync(path);
    if (!facts.isFile() || facts.size > YAML_LIMITS.bytes) return undefined;
    text = decodeText(readFileSync(path));
    const named = stringAt(parseYaml(text, 'failsafe'), 'secretsPath');
    // Ignore a `secretsPath` that SOPS has encrypted.
    return !named || named.startsWith('ENC[') ? undefined : relative(directory, resolve(directory, named));
  } catch (error) {
    // If the file names the bundle, one under a usual name is not the owner's, unless Ichor imported it.
    if (!/^[^#\n]*secretsPath/m.test(text) || existsSync(join(directory, ORIGIN_NAME))) return undefined;
    throw new StoreError('malformed', path, `${(error as Error).message}. Correct it, because it names the bundle`);
  }
}

/** Where a directory may have its bundle, best first. A bundle that Ichor imported there stays the one in use. */
export function bundleNames(directory: string): string[] {
  const named = [topfBundleName(directory) ?? []].flat();
  const isImported = existsSync(join(directory, ORIGIN_NAME));
  return [...new Set(isImported ? [...BUNDLE_NAMES, ...named] : [...named, ...BUNDLE_NAMES])];
}

/** The path of the bundle in a directory, if it has one. */
export function findBundle(directory: string): string | undefined {
  return bundleNames(directory)
    .map((name) => join(directory, name))
    .find((path) => existsSync(path));
}

/** Where a directory keeps a credential file: beside the bundle, unless it is only in talhelper's output directory. */
export function credentialPath(directory: string, name: CredentialName): string {
  const inUse = name.replace(/\.new$/, '');
  const rendered = join(directory, RENDERED_DIRECTORY);
  return join(!existsSync(join(directory, inUse)) && existsSync(join(rendered, inUse)) ? rendered : directory, name);
}

/** Whether only Ichor creates a file of this name in a cluster directory. */
export function isOwnFile(name: string): boolean {
  return /^(audit\.jsonl|(key|join)?rotation\.yaml|secrets\.previous-[0-9a-f]{12}\.yaml|(talos|kube)config\.(new|old))$/.test(
    name,
  );
}

/** The name of a replaced bundle in `archive/`. */
const ARCHIVED = /^secrets-(revoked-)?[0-9a-f]{12}\./;

/** Returns a predicate for the paths that only Ichor creates: those of this directory, and the archive of any. */
export function ownFiles(directory: string): (path: string) => boolean {
  return (path) => {
    const [folder, name] = [dirname(path), basename(path)];
    if (folder === directory) return isOwnFile(name);
    if (folder === join(directory, 'documents'))
      return isOwnDocument(name) || isUnexportedCopy(name) || name.startsWith('damaged-');
    return basename(folder) === 'archive' && ARCHIVED.test(name);
  };
}

/** Whether Ichor writes a file of this name in `documents/`. A user's repository may have others there. */
export function isOwnDocument(name: string): boolean {
  return (
    EXPORTED_DOCUMENTS.includes(name) ||
    /^(evidence-[-a-z0-9]+|source-[0-9a-f]+|partial-rotation|access-baseline|config-apply)\.yaml$/.test(name)
  );
}

/**
 * Whether the store reads or writes an entry of this name. The whole name counts: a user's `archive.tar` or
 * `kubeconfig-prod` is not part of the store.
 */
export function isStoreName(name: string): boolean {
  return (
    isOwnFile(name) ||
    [...BUNDLE_NAMES, ORIGIN_NAME, REGISTRATION_NAME].includes(name) ||
    /^(operations|documents|archive|lock|talosconfig|kubeconfig)$/.test(name)
  );
}
