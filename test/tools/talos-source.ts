import { chmod, cp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { output } from '../support/run.ts';

/** One exact edit of Talos's source: `old` must be there once, and becomes `new`. */
export interface Edit {
  readonly file: string;
  readonly old: string;
  readonly new: string;
  readonly why: string;
}

/** Further changes to Talos, for a build of its own. */
export interface TalosVariant {
  readonly name: string;
  /** The folders of the Go files that `change` adds. */
  readonly folders: readonly string[];
  /** Applied after `change`, with paths relative to the folder in which Talos is built. */
  readonly edits: readonly Edit[];
  /** Copies the other modules that the variant edits, and adds its files. */
  change(source: string): Promise<void>;
}

const MACHINED = 'internal/app/machined/pkg';

/**
 * The edits that Talos needs to run in the test environment. machined is internal to its Go module and cannot be
 * imported, so a copy of the published module is edited and built.
 */
export const EDITS: readonly Edit[] = [
  {
    file: `${MACHINED}/runtime/mode.go`,
    old: 'Reboot|Shutdown|Upgrade|Rollback|MetaKV',
    new: 'Upgrade|Rollback|MetaKV',
    why: 'Container mode forbids reboot and shutdown because nothing would start the container again; here a supervisor does.',
  },
  {
    file: `${MACHINED}/system/runner/process/process.go`,
    old: 'pathError.Err != syscall.ENOENT',
    new: 'pathError.Err != syscall.ENOENT && pathError.Err != syscall.EACCES && pathError.Err != syscall.EPERM',
    why: 'A host without CAP_SYS_RESOURCE refuses to lower OOM scores.',
  },
  {
    file: `${MACHINED}/controllers/runtime/boot_id.go`,
    old: 'ctrl.V1Alpha1Mode.InContainer()',
    new: 'false',
    why: "Container mode does not publish the boot ID, since it is the host's; here every boot of a machine has its own.",
  },
];

/** An edit of go-debug, a module that Talos requires. */
export const GO_DEBUG_EDIT: Edit = {
  file: 'go-debug/debug_on_124.go',
  old: ' && !go1.27',
  new: '',
  why: 'Without this file, the module does not compile with Go 1.27.',
};

/** The edits for the Talos version that the folder `pins` selects. Talos 1.13 has no boot ID controller to edit. */
export function editsFor(pins: string): readonly Edit[] {
  return EDITS.filter(({ file }) => !(pins.endsWith('1.13') && file.endsWith('boot_id.go')));
}

/** The environment for Go commands. It ignores any workspace or git repository above, and forbids go.mod changes. */
export const GO_ENV = { CGO_ENABLED: '0', GOWORK: 'off', GOFLAGS: '-buildvcs=false -mod=readonly' };

/** Copies `folder`, whose go.mod pins Talos, to `out`, and puts an edited copy of that Talos source in `out/talos`. */
export async function copyTalosSource(folder: string, out: string, variant?: TalosVariant): Promise<void> {
  await cp(folder, out, { recursive: true });
  await cp(join(folder, '../talos/ethtool'), join(out, 'ethtool'), { recursive: true });
  await copyModule(`${folder}-source`, 'github.com/siderolabs/talos', join(out, 'talos'));
  for (const edit of editsFor(folder)) await applyEdit(join(out, 'talos'), edit);
  await replaceWithCopy(out, 'github.com/siderolabs/go-debug', 'go-debug');
  await applyEdit(out, GO_DEBUG_EDIT);
  await variant?.change(out);
  for (const edit of variant?.edits ?? []) await applyEdit(out, edit);
}

/** Makes the build in `source` use a writable copy of a module, in the subfolder `name`. */
export async function replaceWithCopy(source: string, module: string, name: string): Promise<void> {
  await copyModule(source, module, join(source, name));
  await output('go', ['mod', 'edit', `-replace=${module}=./${name}`], { cwd: source, env: GO_ENV });
}

/** Makes a writable copy of a module that the folder `pins` requires. The go command verifies it against go.sum. */
async function copyModule(pins: string, module: string, out: string): Promise<void> {
  await output('go', ['mod', 'download', module], { cwd: pins, env: GO_ENV });
  const source = (await output('go', ['list', '-m', '-f', '{{.Dir}}', module], { cwd: pins, env: GO_ENV })).trim();
  await cp(source, out, { recursive: true });
  await makeWritable(out);
}

/** Applies one edit. Throws unless the old text occurs exactly once, so that a partly edited Talos is never built. */
export async function applyEdit(source: string, edit: Edit): Promise<void> {
  const path = join(source, edit.file);
  const parts = (await readFile(path, 'utf8')).split(edit.old);
  if (parts.length !== 2) {
    throw new Error(
      `Talos source ${edit.file}: found "${edit.old}" ${parts.length - 1} times, expected once; adapt EDITS`,
    );
  }
  await writeFile(path, parts.join(edit.new));
}

/** Makes a directory tree writable, because a copy from Go's module cache is read-only. */
async function makeWritable(directory: string): Promise<void> {
  await chmod(directory, 0o755);
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) await makeWritable(path);
    else if (entry.isFile()) await chmod(path, 0o644);
  }
}
