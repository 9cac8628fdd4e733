// The emptyDirs of simulated pods, and what their containers write there.

/**
 * - `database`: a log that grows while the containers run, in a subdirectory, beside an empty lock file.
 * - `file`: one file that a container wrote just after its first start, such as Traefik's certificates.
 * - `init-file`: a file that the init container wrote, and would write again for a new pod.
 * - `cached`: one file in a subdirectory named `cache`, as kubectl writes beside its config.
 * - `placeholders`: an empty file, a directory, a socket and a symbolic link, all made by the running containers.
 * - `nothing`: no entry.
 * - `unlistable`: a database whose listing fails as a whole.
 * - `unreadable`: a database whose subdirectory is listed with an error, in place of its files.
 */
export type Contents =
  'database' | 'file' | 'init-file' | 'cached' | 'placeholders' | 'nothing' | 'unlistable' | 'unreadable';

/** An emptyDir that a pod's first container mounts. */
export interface EmptyDir {
  readonly name: string;
  /** The default is `/NAME`. */
  readonly mountPath?: string;
  readonly medium?: 'Memory';
  /** A test may change it, for an application that begins to write. */
  holds: Contents;
}

/** When a pod's volumes were filled, in milliseconds since the epoch. */
export interface Writing {
  /** When the kubelet created the volumes, and any init container started. */
  readonly createdAt: number;
  /** When the init container last ran again, as it does after a power cut. */
  readonly refilledAt?: number | undefined;
  /** When the other containers first started. Undefined until they have. */
  readonly startedAt: number | undefined;
  /** When they last ran. */
  readonly ranAt: number;
}

/** What Talos's List reports of one path. */
export interface Entry {
  /** The path below the volume, or `.` for the volume itself. */
  readonly name: string;
  readonly type: 'file' | 'directory' | 'symlink' | 'socket';
  readonly size: number;
  /** Milliseconds since the epoch. */
  readonly modifiedAt: number;
  /** Set if Talos could not read it. Talos then sends nothing but the path and this. */
  readonly error?: string;
}

/** A container needs this long to write its first file. */
const FIRST_WRITE_MS = 1_000;
const DIRECTORY_BYTES = 4_096;

/** Whether a new pod would lack something that the containers have written there. */
export function isData({ holds }: EmptyDir): boolean {
  return holds === 'database' || holds === 'file' || holds === 'unlistable' || holds === 'unreadable';
}

/** Whether the containers have written their first files. */
export function hasWritten({ startedAt = Number.POSITIVE_INFINITY, ranAt }: Writing): boolean {
  return ranAt - startedAt >= FIRST_WRITE_MS;
}

/** A volume and everything in it, in the lexical order of Talos's walk. */
export function entriesOf({ holds }: EmptyDir, writing: Writing): Entry[] {
  const { createdAt, refilledAt = createdAt, startedAt = createdAt, ranAt } = writing;
  const firstAt = startedAt + FIRST_WRITE_MS;
  const entry = (name: string, type: Entry['type'], size: number, modifiedAt = firstAt): Entry => ({
    name,
    type,
    size,
    modifiedAt,
  });
  const directory = (name: string, at?: number): Entry => entry(name, 'directory', DIRECTORY_BYTES, at);
  if (holds === 'init-file') return [directory('.', createdAt), entry('config.yaml', 'file', 512, refilledAt)];
  if (holds === 'nothing' || !hasWritten(writing)) return [directory('.', createdAt)];
  if (holds === 'file') return [directory('.'), entry('acme.json', 'file', 3_500)];
  if (holds === 'cached') return [directory('.'), directory('cache'), entry('cache/groups.json', 'file', 900)];
  const first = [directory('.'), entry('lock', 'file', 0)];
  if (holds === 'placeholders')
    return [...first, entry('program', 'symlink', 12), directory('queue'), entry('server.sock', 'socket', 0)];
  if (holds === 'unreadable') return [...first, { ...directory('wal'), error: 'input/output error' }];
  return [...first, directory('wal'), entry('wal/00000000', 'file', Math.ceil((ranAt - startedAt) / 100), ranAt)];
}

/** The `volumes` of a pod's spec for these emptyDirs. */
export function volumesOf(emptyDirs: readonly EmptyDir[]) {
  return emptyDirs.map(({ name, medium }) => ({ name, emptyDir: { ...(medium && { medium }) } }));
}

/** The `volumeMounts` of a container for these emptyDirs. */
export function mountsOf(emptyDirs: readonly EmptyDir[]) {
  return emptyDirs.map(({ name, mountPath = `/${name}` }) => ({ name, mountPath }));
}
