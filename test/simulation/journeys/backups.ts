import { cpSync, existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { storageKeysOf } from '../../../internal/simulator/encryption.ts';
import { storedObjects } from '../../../internal/simulator/index.ts';
import { membersOf } from './checks/facts.ts';
import type { Terminal } from './terminal.ts';
import { Violation, type Witness } from './witness.ts';

/** Takes etcd backups, and judges at the end whether they could be restored. */
export function createBackups({ world }: Witness, terminal: Terminal, home: string) {
  /** The encryption keys that the objects in each backup need. */
  const needs = new Map<string, string[]>();
  /** The owner copies the files elsewhere, so they outlive the directory. */
  const [folder, kept] = [join(home, 'prod', 'backups'), join(home, 'kept-backups')];

  async function listed(): Promise<string[]> {
    const list = await terminal.json<{ backups: { name: string }[] }>('etcd backup list');
    return list?.backups.map(({ name }) => name) ?? [];
  }

  async function open(name: string): Promise<void> {
    const file = join(mkdtempSync(join(home, 'restore-')), 'snapshot.db');
    const { code } = await terminal.run(`etcd backup decrypt ${name} --to ${file}`);
    const patch = code === 0 && existsSync(`${file}.patch.yaml`) ? readFileSync(`${file}.patch.yaml`, 'utf8') : '';
    if (code !== 0 || needs.get(name)?.some((key) => !patch.includes(key)))
      throw new Violation('backups-open', `the backup ${name} does not open, or its patch lacks a key`);
    const [current] = membersOf(world).flatMap(({ plane, config }) => (plane ? storageKeysOf(config) : []));
    if (current !== undefined && /secret: "?([^\s"]+)/.exec(patch)?.[1] !== current.secret)
      throw new Violation('backups-open', `the patch for ${name} does not write with the cluster's key`);
  }

  async function openKept(names: readonly string[]): Promise<void> {
    if (existsSync(kept)) cpSync(kept, folder, { recursive: true });
    for (const name of names) await open(name);
  }

  return {
    async take(run: (line: string) => Promise<{ code: number }>): Promise<void> {
      const keys = storedObjects(world).map(({ key }) => key.secret);
      const { code } = await run('etcd backup now');
      const name = code === 0 && (await listed()).find((each) => !needs.has(each));
      if (name) needs.set(name, keys);
      if (existsSync(folder)) cpSync(folder, kept, { recursive: true });
    },

    /** Opens every listed backup. In a directory it does so again with only an export and the backups' files. */
    async openAll(): Promise<void> {
      const names = await listed();
      if (names.length === 0) return;
      await openKept(names);
      if (terminal.store().views !== undefined) return;
      const exported = join(home, 'last-export.yaml');
      await terminal.run(`cluster bundle-export --to ${exported}`);
      const { code } = await terminal.importAgain(` --secrets ${exported}`);
      if (code !== 0) throw new Violation('backups-open', 'an export of the final store cannot be imported');
      await openKept(names);
    },
  };
}
