import { existsSync, readFileSync } from 'node:fs';
import { isAgeEncrypted } from '../../../pkg/bundle/index.ts';
import type { EtcdEntry } from '../../../pkg/etcd/index.ts';
import { exportInEntry, type StoredExport } from '../../store/export-revision.ts';
import { labelledInventory } from '../export/inventory.ts';
import { isPlainFileThere, writePrivateFile } from '../handoff/private-file.ts';
import { firstSuffix } from '../handoff/suffix.ts';

/** Anyone who could write to a namespace could add such objects to a snapshot, so only this many are kept. */
const MOST_EXPORTS = 5;

const OBJECT_NAME = /^[a-z0-9][-.a-z0-9]{0,252}$/;

/** An export in a snapshot. Its label is not authenticated, so only decrypting the snapshot with it proves anything. */
export interface HeldExport extends StoredExport {
  /** Whether its label lists a key of the store, as every export of the same cluster does. */
  readonly isRelated: boolean;
}

/** An export from a snapshot, and the file that it was saved to. */
export interface SavedExport extends Pick<StoredExport, 'namespace' | 'cluster'> {
  readonly path: string;
}

/**
 * Adds the export in an entry of etcd to those found so far, if it may hold a key whose fingerprint is not `known`.
 * Keeps the newest one of each TalosCluster, and none of another cluster once it has one of the store's.
 */
export function withExportIn(
  found: readonly HeldExport[],
  entry: EtcdEntry,
  known: ReadonlySet<string>,
): readonly HeldExport[] {
  const stored = exportInEntry(entry);
  if (stored === undefined || !isWellFormed(stored)) return found;
  const label = labelledInventory(stored.sealed);
  const listed = label && [...label.keys, ...label.attached, ...label.pending];
  if (listed?.every((each) => known.has(each))) return found;
  const all = [...found, { ...stored, isRelated: listed?.some((each) => known.has(each)) === true }];
  const candidates = all.some(({ isRelated }) => isRelated) ? all.filter(({ isRelated }) => isRelated) : all;
  return [...Map.groupBy(candidates, ({ namespace, cluster }) => `${namespace}/${cluster}`).values()]
    .map((group) => group.reduce((newest, each) => (each.revision > newest.revision ? each : newest)))
    .slice(0, MOST_EXPORTS);
}

function isWellFormed({ namespace, cluster, sealed }: StoredExport): boolean {
  try {
    return OBJECT_NAME.test(namespace) && OBJECT_NAME.test(cluster) && isAgeEncrypted(sealed, 'the export');
  } catch {
    return false;
  }
}

/** Saves exports as `BASE.export.age`, still encrypted. No name comes from the snapshot, and no file is replaced. */
export async function saveExports(exports: readonly HeldExport[], base: string): Promise<SavedExport[]> {
  const saved: SavedExport[] = [];
  for (const { namespace, cluster, sealed } of exports) {
    const pathWith = (suffix: string): string => `${base}.export${suffix}.age`;
    const path = pathWith(firstSuffix((suffix) => !existsSync(pathWith(suffix)) || holds(pathWith(suffix), sealed)));
    if (!(await isPlainFileThere(path))) await writePrivateFile(path, sealed);
    saved.push({ namespace, cluster, path });
  }
  return saved;
}

function holds(path: string, bytes: Buffer): boolean {
  try {
    return readFileSync(path).equals(bytes);
  } catch {
    return false;
  }
}
