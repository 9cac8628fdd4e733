import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { type BundleDocument, STATE_LIMITS } from '../../pkg/bundle/index.ts';
import { readLimited } from '../../pkg/files/index.ts';
import { decodeText } from '../../pkg/yaml/index.ts';
import { BUNDLE_NAMES, RENDERED_DIRECTORY } from '../store/index.ts';
import { type Origin, readOrigin } from './import/origin.ts';

/** A copy of the cluster's secrets that a rotation does not update. */
export interface StaleCopy {
  readonly what: string;
  readonly refresh: string;
  /** The `bundle-export` that `refresh` refers to. Without `--force`, it overwrites nothing. */
  readonly export?: { readonly format: string; readonly to: string };
}

/** Ichor cannot see these. */
export const COPIES_ELSEWHERE: StaleCopy = {
  what: 'Machine configs, Terraform state, autoscaler and cloud user data, and backups kept elsewhere',
  refresh: 'Regenerate them from the new bundle before you apply a config or add a node.',
};

/** The copies that are known for a cluster directory: the imported source, and files in and beside both. */
export async function staleCopiesOf(directory: string, document: BundleDocument): Promise<StaleCopy[]> {
  const origin = await readOrigin(directory);
  const projects = [...new Set([directory, dirname(origin?.path ?? document.path)])];
  const folders = projects.flatMap((project) => [project, join(project, RENDERED_DIRECTORY)]);
  // This token is in every config and state of the cluster, and no rotation changes it.
  const plain = await filesContaining(folders, document.bundle.trustdToken.expose());
  const unused = BUNDLE_NAMES.map((name) => join(directory, name)).filter((path) => existsSync(path));
  const files = [...new Set([...plain, ...unused])].filter((path) => path !== document.path && path !== origin?.path);
  const has = (name: string): boolean => projects.some((project) => existsSync(join(project, name)));
  const copies = origin === undefined ? [] : [sourceCopy(origin, directory)];
  if (files.length > 0) {
    const refresh = has('talconfig.yaml')
      ? 'Regenerate machine configs with talhelper genconfig, and update any other copy.'
      : 'Regenerate them from the new bundle.';
    copies.push({ what: files.join(', '), refresh });
  }
  if (has('secrets.encrypted.yaml')) {
    copies.push({
      what: "talm's secrets.encrypted.yaml",
      refresh: 'Encrypt the new secrets.yaml with talm init --encrypt.',
    });
  }
  if (document.encryption === 'sops') {
    copies.push({
      what: `Other checkouts of ${basename(document.path)}`,
      refresh: 'Commit and push the updated file.',
    });
  }
  return copies;
}

function sourceCopy({ kind, path, resource }: Origin, directory: string): StaleCopy {
  const exported = (format: string, name = 'export.yaml'): Pick<StaleCopy, 'export'> => ({
    export: { format, to: join(directory, name) },
  });
  if (kind === 'terraform') {
    const what = `The Terraform state (${resource ?? path ?? 'machine_secrets'})`;
    return { what, refresh: 'Export the bundle and follow the printed steps:', ...exported('terraform') };
  }
  if (kind === 'cluster-api') {
    const refresh = 'Put this export in its "bundle" key, and update the -ca, -kubeconfig and bootstrap data Secrets:';
    return { what: `The Cluster API Secret ${resource ?? 'CLUSTER-talos'}`, refresh, ...exported('talosctl') };
  }
  if (path === undefined) {
    const what = 'The password manager or template that the bundle was piped from';
    return { what, refresh: 'Store the changed fields there:', ...exported('changed-fields', 'export.json') };
  }
  const what = `The imported file ${path}`;
  if (kind === 'machine-config') return { what, refresh: 'Regenerate it from the new bundle.' };
  return { what, refresh: 'Replace it with this export:', ...exported('original') };
}

async function filesContaining(folders: readonly string[], text: string): Promise<string[]> {
  const found: string[] = [];
  for (const folder of folders) {
    for (const entry of await readdir(folder, { withFileTypes: true }).catch(() => [])) {
      if (!entry.isFile() || !/\.(ya?ml|json|tfstate)$/.test(entry.name)) continue;
      const path = join(folder, entry.name);
      // An unrelated file that cannot be read must not stop a rotation.
      const content = await readLimited(path, STATE_LIMITS.bytes)
        .then(decodeText)
        .catch(() => '');
      if (content.includes(text)) found.push(path);
    }
  }
  return found.sort();
}
