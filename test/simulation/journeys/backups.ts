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
  /** The user copies the backups to `kept`, so that they survive the loss of the cluster directory. */
  const [folder, kept] = [join(home, 'prod', 'backups'), join(home, 'kept-backups')];

  async function listed(): Promise<string[]> {
    const list = await terminal.json<{ backups: { name: string }[] }>('etcd backup list');
    return list?.backups.map(({ name }) => name) ?? [];
  }

  async function decrypt(name: string): Promise<{ snapshot: Buffer; patch: string | undefined } | undefined> {
    if (existsSync(kept)) cpSync(kept, folder, { recursive: true });
    const file = join(mkdtempSync(join(home, 'restore-')), 'snapshot.db');
    if ((await terminal.run(`etcd backup decrypt ${name} --to ${file}`)).code !== 0) return undefined;
    const patch = `${file}.patch.yaml`;
    return { snapshot: readFileSync(file), patch: existsSync(patch) ? readFileSync(patch, 'utf8') : undefined };
  }

  /** Decrypts a backup, and returns the config patch that is needed to restore it. */
  async function open(name: string): Promise<string> {
    const opened = await decrypt(name);
    const patch = opened?.patch ?? '';
    if (opened === undefined || needs.get(name)?.some((key) => !patch.includes(key)))
      throw new Violation('backups-open', `the backup ${name} does not open, or its patch lacks a key`);
    return patch;
  }

  async function openForCluster(names: readonly string[]): Promise<void> {
    const [current] = membersOf(world).flatMap(({ plane, config }) => (plane ? storageKeysOf(config) : []));
    for (const name of names) {
      const writer = /secret: "?([^\s"]+)/.exec(await open(name))?.[1];
      if (current !== undefined && writer !== current.secret)
        throw new Violation('backups-open', `the patch for ${name} does not write with the cluster's key`);
    }
  }

  return {
    async take(run: (line: string) => Promise<{ code: number }>): Promise<void> {
      const keys = storedObjects(world).map(({ key }) => key.secret);
      const { code } = await run('etcd backup now');
      const name = code === 0 && (await listed()).find((each) => !needs.has(each));
      if (name) needs.set(name, keys);
      if (existsSync(folder)) cpSync(folder, kept, { recursive: true });
    },

    /** Decrypts the user's last backup. Undefined if there is none, or the store cannot decrypt it. */
    async latest(): ReturnType<typeof decrypt> {
      const name = [...needs.keys()].at(-1);
      return name === undefined ? undefined : decrypt(name);
    },

    /** Checks that every backup that Ichor lists can be decrypted. This must work even if the store is out of date. */
    async openListed(): Promise<void> {
      for (const name of await listed()) await open(name);
    },

    /**
     * Checks that every listed backup can be decrypted, and that its patch uses the cluster's current key. For a
     * cluster directory, it repeats the check in a new store that has only an export and the backup files.
     */
    async openAll(): Promise<void> {
      const names = await listed();
      if (names.length === 0) return;
      await openForCluster(names);
      if (terminal.store().views !== undefined) return;
      const exported = join(home, 'last-export.yaml');
      await terminal.run(`cluster bundle-export --to ${exported}`);
      const { code } = await terminal.importAgain(` --secrets ${exported}`);
      if (code !== 0) throw new Violation('backups-open', 'an export of the final store cannot be imported');
      await openForCluster(names);
    },
  };
}
