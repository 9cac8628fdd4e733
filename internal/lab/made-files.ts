import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { bundleFromParts, bundlePartsOf, openBundle, secretFingerprints } from '../../pkg/bundle/index.ts';
import { readLimited } from '../../pkg/files/index.ts';
import { YAML_LIMITS } from '../../pkg/yaml/index.ts';
import { readHistory } from '../store/cluster-history.ts';
import { documentPath } from '../store/files/document-files.ts';
import { findBundle } from '../store/index.ts';
import { isConnected } from '../store/owner.ts';
import { readExport } from '../store/read-export.ts';

type Values = ReturnType<typeof secretFingerprints>;

/** The files that the lab, or ichor while working on the lab, may create in the directory. */
export const CLUSTER_FILES =
  /^(secrets\.yaml|secrets\.previous-[0-9a-f]{12}\.yaml|(key|join)?rotation\.yaml|(talosconfig|(management\.)?kubeconfig)(\.new|\.old|\.backup-[0-9a-f]{12})?|audit\.jsonl|registered-as\.json|operations|documents|archive|lock|\..+\.tmp)$/;

/** The files in a lab's folder that their name identifies. */
const PROCESS_FILES =
  /^(lab\.json|control\.sock|crash\.txt|controller\.log|rotate-all\.yaml|ui\.(crt|key)|.+\.\d+\.tmp)$/;

/** Every machine config of a lab has such an endpoint, also in a rehearsal. */
const LAB_ENDPOINT = /https:\/\/127\.\d+\.\d+\.10:6443/;
const LOOPBACK = /\b127\.\d+\.\d+\.\d+/;

/** The paths of what a lab made in its own folder. The user may keep other files there, even a cluster directory. */
export async function madeInFolder(folder: string): Promise<string[]> {
  const configs = await configsIn(folder);
  const hasOnlyLauncher = (await namesIn(join(folder, 'bin'))).join('/') === 'ichor';
  const isMade = (name: string): boolean =>
    PROCESS_FILES.test(name) ||
    configs.has(name) ||
    (name === 'bin' && hasOnlyLauncher) ||
    (name === 'talosconfig' && findBundle(folder) === undefined);
  return (await namesIn(folder)).filter(isMade).map((name) => join(folder, name));
}

/** The paths of the cluster files beside a lab's folder. None if the user has since put another cluster there. */
export async function madeInDirectory(directory: string, folder: string): Promise<string[]> {
  if (await holdsOtherCluster(directory, folder)) return [];
  return (await namesIn(directory)).filter((name) => CLUSTER_FILES.test(name)).map((name) => join(directory, name));
}

async function holdsOtherCluster(directory: string, folder: string): Promise<boolean> {
  const first = [...(await configsIn(folder))].flatMap(([name, config]) => secretsIn(config, name));
  if (first.length === 0) return false;
  const talosconfig = await textOf(join(directory, 'talosconfig'));
  if (talosconfig && !LOOPBACK.test(talosconfig)) return true;
  // A rehearsal with the real keys may have an encrypted bundle, so only the talosconfig can tell then.
  return hasOtherBundle(directory, first).catch(() => talosconfig === undefined);
}

/** Compares the bundle with the secrets that the lab started with. Throws if it is encrypted or damaged. */
async function hasOtherBundle(directory: string, first: readonly Values[]): Promise<boolean> {
  const path = findBundle(directory);
  if (path === undefined) return false;
  const document = await openBundle(await readLimited(path, YAML_LIMITS.bytes), { path });
  const { changes } = await readHistory({ readDocument: (name) => textOf(documentPath(directory, name)) });
  const { documents } = await readExport(document);
  const related = await Promise.all(first.map((each) => isConnected(each, changes, document.bundle, documents)));
  return !related.includes(true);
}

/** The fingerprints of a control plane's secrets. A worker's config has too few. */
function secretsIn(config: string, path: string): Values[] {
  try {
    return [secretFingerprints(bundleFromParts(bundlePartsOf(config, path), { path }).bundle)];
  } catch {
    return [];
  }
}

/** The lab's machine configs, by file name. */
async function configsIn(folder: string): Promise<Map<string, string>> {
  const names = (await namesIn(folder)).filter((name) => name.endsWith('.yaml'));
  const files = await Promise.all(names.map(async (name) => [name, (await textOf(join(folder, name))) ?? ''] as const));
  return new Map(files.filter(([, text]) => LAB_ENDPOINT.test(text)));
}

function namesIn(folder: string): Promise<string[]> {
  return readdir(folder).catch(() => []);
}

function textOf(path: string): Promise<string | undefined> {
  return readLimited(path, YAML_LIMITS.bytes).then(String, () => undefined);
}
