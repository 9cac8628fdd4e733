import { existsSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { readLimited } from '../../../pkg/files/index.ts';
import { parseTalosconfig } from '../../../pkg/talos/index.ts';
import { YAML_LIMITS } from '../../../pkg/yaml/index.ts';
import { type ClusterStore, credentialPath } from '../../store/index.ts';
import { readPrivateFile } from '../handoff/private-file.ts';

/** The content of a bundle file, whatever it is. A missing one counts as empty. */
export async function presentBytes(path: string): Promise<Uint8Array> {
  return existsSync(path) ? readLimited(path, YAML_LIMITS.bytes) : new Uint8Array();
}

/**
 * The endpoints in the newest backup of the talosconfig, if a directory has lost both that file and its bundle, as git
 * deletes them together. A backup with several contexts may name another cluster's.
 */
export async function formerEndpoints({ directory, kept }: ClusterStore): Promise<readonly string[] | undefined> {
  if (directory === undefined || kept === undefined) return undefined;
  const path = credentialPath(directory, 'talosconfig');
  if (existsSync(kept.bundlePath) || existsSync(path)) return undefined;
  const names = (await readdir(dirname(path))).filter((name) => name.startsWith(`${basename(path)}.backup-`));
  const backups = await Promise.all(names.map((name) => readBackup(join(dirname(path), name)).catch(() => [])));
  return backups.flat().sort((a, b) => b.writtenAt - a.writtenAt)[0]?.endpoints;
}

async function readBackup(path: string): Promise<{ writtenAt: number; endpoints: readonly string[] }[]> {
  const [only, ...others] = Object.values(parseTalosconfig((await readPrivateFile(path)) ?? '', path).contexts);
  if (!only?.endpoints.length || others.length > 0) return [];
  return [{ writtenAt: (await stat(path)).mtimeMs, endpoints: only.endpoints }];
}
