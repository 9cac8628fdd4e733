// `git clean -x` deletes every file of a cluster directory that is not committed. After a new Talos CA, those are the
// only keys that the nodes accept. So a copy of the new talosconfig waits in the home directory, and is enough to
// import the cluster again.
import { constants, existsSync } from 'node:fs';
import { access, readdir, realpath, rm } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join, sep } from 'node:path';
import { messageOf } from '../../../pkg/errors/index.ts';
import { committedInGit, gitTopOf, removeOwnIgnoreFile } from '../../../pkg/files/index.ts';
import { abandonedValues, relation } from '../../rotation/history/order.ts';
import { readChanges } from '../changes.ts';
import type { ClusterStore } from '../store.ts';

/** The folder of the copies. Each is named by the fingerprint of its Talos CA. */
export function copiesFolder(home: string): string {
  return join(home, '.ichor', 'talosconfigs');
}

/** The paths of the copies of every cluster. Never fails. */
export async function talosconfigCopies(home: string | undefined): Promise<string[]> {
  if (home === undefined || !isAbsolute(home)) return [];
  const names = await readdir(copiesFolder(home)).catch((): string[] => []);
  return names.filter((name) => /^[0-9a-f]{64}$/.test(name)).map((name) => join(copiesFolder(home), name));
}

/** The home directory that gets this store's copies, if it needs them. A lab's own keys end with the lab. */
export async function homeForCopies({ directory, kept }: ClusterStore): Promise<string | undefined> {
  if (directory === undefined || existsSync(join(directory, 'lab', 'lab.json'))) return undefined;
  return (await gitTopOf(directory)) === undefined ? undefined : kept?.home;
}

/** Why no copy can be written. Ichor does not create a home directory. */
export async function whyNoCopy(home: string): Promise<string | undefined> {
  if (!isAbsolute(home) || !existsSync(home)) return 'there is no home directory';
  const folder = copiesFolder(home);
  const nearest = [folder, dirname(folder)].find((each) => existsSync(each)) ?? home;
  // The slash makes a file of that name fail too.
  return access(nearest + sep, constants.W_OK | constants.X_OK).then(() => undefined, messageOf);
}

/** Warns, before a rotation of the Talos CA, if no copy would survive `git clean -x`. */
export async function noCopyWarning(store: ClusterStore): Promise<string | undefined> {
  const home = await homeForCopies(store);
  if (home === undefined) return undefined;
  const why = (await whyNoCopy(home)) ?? ((await isInWorkTreeOf(store, home)) && 'it is in the same work tree');
  if (!why) return undefined;
  return `Ichor cannot keep a safe copy of the new talosconfig under ~/.ichor (${why}), so git clean -x could lock you out. At the hand-off, copy it out of the work tree.`;
}

/** Removes the copy for the CA of the rotation record, if an abort has withdrawn that CA. Never fails. */
export async function dropAbandonedTalosconfig(store: ClusterStore): Promise<void> {
  await dropCopies(store, async () => {
    const ca = (await store.readState()).record?.targets.talos?.certificate.fingerprint;
    const abandoned = abandonedValues(await readChanges(store, 'without-archive'));
    return (each) => each === ca && abandoned.has(ca);
  });
}

/** Removes the copies whose CA, or a later one, is in a commit or in an export outside the work tree. Never fails. */
export async function dropSavedTalosconfigs(store: ClusterStore): Promise<void> {
  await dropCopies(store, async () => {
    const saved = [await committedCa(store), await exportedCa(store)].flatMap((ca) => ca ?? []);
    const history = await readChanges(store, 'without-archive');
    return (each) => saved.some((ca) => ['same', 'store-is-behind'].includes(relation(history, 'talos', each, ca)));
  });
}

async function dropCopies(store: ClusterStore, readTest: () => Promise<(ca: string) => boolean>): Promise<void> {
  const copies = await talosconfigCopies(store.kept?.home);
  if (copies.length === 0) return;
  try {
    const isSpare = await readTest();
    for (const path of copies.filter((each) => isSpare(basename(each)))) {
      await rm(path, { force: true });
      await removeOwnIgnoreFile(dirname(path));
    }
  } catch {
    // A copy that stays does no harm.
  }
}

async function committedCa(store: ClusterStore): Promise<string | undefined> {
  const document = await store.readBundle();
  const committed = await committedInGit(dirname(document.path), basename(document.path));
  const isCommitted = committed !== undefined && Buffer.compare(committed, await document.write()) === 0;
  return isCommitted ? document.bundle.talos.certificate.fingerprint : undefined;
}

async function exportedCa(store: ClusterStore): Promise<string | undefined> {
  const last = await store.kept?.lastExport();
  return last && existsSync(last.path) && !(await isInWorkTreeOf(store, last.path)) ? last.secrets.talos : undefined;
}

/** Goes by the path, because `git clean -ff` also deletes a nested repository. */
async function isInWorkTreeOf({ directory }: ClusterStore, path: string): Promise<boolean> {
  const top = directory && (await gitTopOf(await realpath(directory)));
  return top !== undefined && join(await realpath(path), sep).startsWith(join(top, sep));
}
