import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createConnections } from '../../internal/engine/index.ts';
import { openEmbeddedStore } from '../../internal/store/index.ts';
import { createSystemClock } from '../../pkg/clock/index.ts';
import { issueLeaf } from '../../pkg/pki/index.ts';
import type { WatchedMachine } from './observer.ts';
import { startRecorder } from './recorder.ts';
import { type Recording, writeRecording } from './recording.ts';

/**
 * The environment variable that names a folder for recordings. Suites, `rotate:real` and the benchmark record real
 * rotations there.
 */
const FOLDER = 'ICHOR_RECORDINGS';

/**
 * The polling interval, short enough to observe a node between two of Ichor's changes to it. Each observation makes
 * about thirty small calls.
 */
const TICK_MS = 1_000;

/** Records the rotation that `ichor` runs on a cluster directory. */
export interface DirectoryRecorder extends Disposable {
  /** Writes the recording. Returns a message with its path, or with the reason why there is none. */
  finish(): Promise<string>;
}

/** The cluster whose rotation is to be recorded. */
export interface DirectoryRotation {
  /** The cluster directory, with secrets.yaml, talosconfig and the files that `ichor` writes. */
  readonly directory: string;
  readonly machines: readonly WatchedMachine[];
  readonly cluster: Recording['provenance']['cluster'];
}

/** Records the next rotation, using the files of a cluster directory and real connections. */
export async function recordDirectory(rotation: DirectoryRotation): ReturnType<typeof startRecorder> {
  const store = await openEmbeddedStore({ directory: rotation.directory });
  return startRecorder({
    clock: createSystemClock(),
    connections: createConnections(),
    issueLeaf,
    tickMs: TICK_MS,
    machines: rotation.machines.map(({ name, address, role }) => ({ name, address, role })),
    cluster: rotation.cluster,
    readState: () => store.readState(),
    readAudit: async () => (await store.readAudit()).entries,
    listOperations: () => store.listOperations(),
  });
}

/**
 * Starts recording if the environment names a folder for recordings, and otherwise returns `undefined`. A recording
 * failure is only reported, so that it does not fail the test or benchmark that is being recorded.
 */
export async function recordIfAsked(rotation: DirectoryRotation): Promise<DirectoryRecorder | undefined> {
  const folder = process.env[FOLDER];
  if (folder === undefined || folder === '') return undefined;
  const recorder = await recordDirectory(rotation);
  return {
    async finish() {
      try {
        const recording = await recorder.finish();
        await mkdir(folder, { recursive: true });
        const path = join(folder, `${nameOf(recording)}.json`);
        await writeFile(path, writeRecording(recording));
        return `recorded in ${path}`;
      } catch (error) {
        return `not recorded: ${error instanceof Error ? error.message : String(error)}`;
      }
    },
    [Symbol.dispose]: () => recorder[Symbol.dispose](),
  };
}

/** Names a recording by node counts, targets, config format and Talos version, as in `3+1-all-typed-1.14.1`. */
function nameOf({ machines, options, shape, talosVersion }: Recording): string {
  const planes = machines.filter(({ role }) => role === 'controlplane').length;
  const targets = options.targets.length === 4 ? 'all' : options.targets.join('-');
  return [`${planes}+${machines.length - planes}`, targets, shape, talosVersion].join('-');
}
