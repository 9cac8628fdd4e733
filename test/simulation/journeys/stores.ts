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
  /** The user runs the same command again, and means the operation that it started. */
  readonly repeats?: boolean | undefined;
  readonly interrupted: AbortSignal;
}

/** What differs between a cluster directory and the controller. */
export interface Store {
  /** The options that a command needs for this store. */
  optionsFor(command: Command, args: readonly string[]): string[];
  /** Carries out a command without the CLI, if that is how this store's users do it. */
  perform?(command: Command, args: readonly string[], watching: Watching): Promise<Printed> | undefined;
  open(): Promise<ClusterStore | undefined>;
  /** The files or objects that hold secrets or state. Absent while something else may change them. */
  contents(): Map<string, string> | undefined;
  /** Takes a copy, as a backup program would, and returns what restores it. */
  copy(): () => void;
  /**
   * Simulates a git commit of the bundle and the other tracked files. Returns a function that checks that commit out.
   */
  commit(): () => unknown;
  /** Makes this text the bundle, as the owner of an export does. */
  useAsBundle(text: string): unknown;
  views?(): Promise<Views>;
  schedule?(isOn: boolean): Promise<void>;
}

/** What git tracks of a directory. See docs/reference/cluster-folder.md. */
const TRACKED = ['secrets.yaml', 'operations', 'audit.jsonl', 'imported-from.json'];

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
    optionsFor: ({ name, isDryRun }) => (name.startsWith('cluster rotate') && !isDryRun ? ['--settle', '1s'] : []),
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
    commit() {
      const path = save();
      return () => {
        for (const name of TRACKED) {
          rmSync(join(directory, name), { recursive: true, force: true });
          if (existsSync(join(path, name))) cpSync(join(path, name), join(directory, name), { recursive: true });
        }
      };
    },
    /** The result is a directory with only the export and a talosconfig. */
    useAsBundle(text) {
      for (const name of readdirSync(directory))
        if (name !== 'talosconfig') rmSync(join(directory, name), { recursive: true });
      writeFileSync(join(directory, 'secrets.yaml'), text, { mode: 0o600 });
    },
  };
}
