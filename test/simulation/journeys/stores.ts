import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterStore } from '../../../internal/store/index.ts';
import type { Command, Views } from './checks/facts.ts';
import type { Stop } from './journey.ts';
import { openQuickStore } from './quick-store.ts';

export interface Printed {
  readonly code: number;
  readonly stdout: string;
  readonly stderr?: string;
}

export interface Watching {
  readonly stop?: Stop | undefined;
  /** True if the user repeats a command in order to resume its operation, rather than to start another. */
  readonly repeats?: boolean | undefined;
  readonly interrupted: AbortSignal;
}

/** A journey's interface to its store. A cluster directory and the controller each implement it. */
export interface Store {
  /** The options that a command needs for this store. */
  optionsFor(command: Command, args: readonly string[]): string[];
  /** Performs a command as a kubectl user would. Returns undefined if the command should run through the CLI. */
  perform?(command: Command, args: readonly string[], watching: Watching): Promise<Printed> | undefined;
  open(): Promise<ClusterStore | undefined>;
  /** The files or objects that hold secrets or state. Undefined while the controller may be changing them. */
  contents(): Map<string, string> | undefined;
  /** Backs up the store, and returns a function that restores the backup. */
  copy(): () => void;
  /**
   * Simulates a git commit of the bundle and the other tracked files. Returns a function that checks that commit out.
   * In a directory, `names` selects other files.
   */
  commit(names?: readonly string[]): () => unknown;
  /** Replaces the store's bundle with this text, as a user does who restores an export. */
  useAsBundle(text: string): unknown;
  views?(): Promise<Views>;
  schedule?(isOn: boolean): Promise<void>;
}

/** The entries of a cluster directory that are committed to git. See docs/reference/cluster-folder.md. */
const TRACKED = ['secrets.yaml', 'operations', 'audit.jsonl', 'imported-from.json'];

/** The files that an owner's tool, such as Terraform, writes from its own state. */
export const GENERATED = ['secrets.yaml', 'talosconfig', 'kubeconfig'];

export function directoryStore(directory: string): Store & { empty(): void } {
  let copies = 0;
  mkdirSync(directory, { mode: 0o700 });
  const empty = (): void => {
    for (const name of readdirSync(directory)) rmSync(join(directory, name), { recursive: true });
  };
  function save(): string {
    copies += 1;
    const path = `${directory}-copy-${copies}`;
    cpSync(directory, path, { recursive: true });
    return path;
  }
  return {
    empty,
    optionsFor: ({ name, isDryRun }, args) =>
      name.startsWith('cluster rotate') && !isDryRun && !args.includes('--settle') ? ['--settle', '1s'] : [],
    open: async () => (existsSync(join(directory, 'secrets.yaml')) ? openQuickStore({ directory }) : undefined),
    contents: () =>
      new Map(
        readdirSync(directory, { recursive: true, withFileTypes: true })
          .filter((entry) => entry.isFile() && entry.name.endsWith('.yaml'))
          .map(({ parentPath, name }) => [name, readFileSync(join(parentPath, name), 'utf8')]),
      ),
    copy() {
      const path = save();
      return () => {
        empty();
        cpSync(path, directory, { recursive: true });
      };
    },
    commit(names = TRACKED) {
      const path = save();
      return () => {
        for (const name of names) {
          rmSync(join(directory, name), { recursive: true, force: true });
          if (existsSync(join(path, name))) cpSync(join(path, name), join(directory, name), { recursive: true });
        }
      };
    },
    /** Leaves the directory with only the talosconfig, and the export as its secrets.yaml. */
    useAsBundle(text) {
      for (const name of readdirSync(directory))
        if (name !== 'talosconfig') rmSync(join(directory, name), { recursive: true });
      writeFileSync(join(directory, 'secrets.yaml'), text, { mode: 0o600 });
    },
  };
}
