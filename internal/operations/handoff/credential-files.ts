import { credentialPath } from '../../store/index.ts';
import { backUp, readPrivateFile, removePrivateFile, updateUserFile, writeKeyFile } from './private-file.ts';

/** Kept in the place of a file that was not there before: what was taken instead is of no use once it is given back. */
const NONE = '';

/** The two files with which people reach a cluster. */
const NAMES = ['talosconfig', 'kubeconfig'] as const;

/** Text of the two files; one that is not there is absent. */
export interface CredentialTexts {
  readonly talosconfig: string | undefined;
  readonly kubeconfig: string | undefined;
}

/**
 * The credentials in a cluster directory. During a hand-off there are three
 * generations: `talosconfig` and `kubeconfig` are in use; `*.new` were written
 * and verified and wait to be taken; `*.old` were in use before, and are kept
 * until the rotation is over, for the case that it is abandoned.
 */
export interface CredentialFiles {
  path(name: (typeof NAMES)[number]): string;
  read(): Promise<CredentialTexts>;
  /** Writes the next generation beside the one in use. */
  offer(texts: { readonly talosconfig: string; readonly kubeconfig: string }): Promise<void>;
  /** The next generation comes into use; the first one that was in use is kept. */
  take(): Promise<void>;
  /** The generation from before the rotation, as far as it is kept. */
  readOld(): Promise<CredentialTexts>;
  /** What was in use before comes back: the rotation was abandoned. */
  restore(): Promise<void>;
  /** The rotation is over: the other generations become backups. */
  settle(): Promise<void>;
  /** Replaces what is in use, outside of a hand-off. */
  write(texts: Partial<{ readonly talosconfig: string; readonly kubeconfig: string }>): Promise<void>;
}

/** The credentials of the cluster in this directory. */
export function credentialFiles(directory: string): CredentialFiles {
  const path = (name: (typeof NAMES)[number], suffix = ''): string => credentialPath(directory, name) + suffix;
  const readAll = async (suffix: string): Promise<CredentialTexts> => ({
    talosconfig: await readPrivateFile(path('talosconfig', suffix)),
    kubeconfig: await readPrivateFile(path('kubeconfig', suffix)),
  });
  return {
    path: (name) => path(name),
    read: () => readAll(''),
    async offer(texts) {
      for (const name of NAMES) await writeKeyFile(path(name, '.new'), texts[name]);
    },
    async take() {
      for (const name of NAMES) await take(path(name));
    },
    async readOld() {
      const { talosconfig, kubeconfig } = await readAll('.old');
      return { talosconfig: talosconfig || undefined, kubeconfig: kubeconfig || undefined };
    },
    async restore() {
      for (const name of NAMES) await restore(path(name));
    },
    async settle() {
      for (const name of NAMES) await settle(path(name));
    },
    async write(texts) {
      for (const name of NAMES) {
        const next = texts[name];
        if (next === undefined) continue;
        // At the end of a rotation, *.old becomes the backup.
        if ((await readPrivateFile(path(name, '.old'))) === undefined) await backUp(path(name));
        await updateUserFile(path(name), next);
      }
    },
  };
}

async function take(path: string): Promise<void> {
  const next = await readPrivateFile(`${path}.new`);
  if (next === undefined) return;
  // Taken twice (after a crash, by two people), the generation from before the rotation stays the one from before.
  if ((await readPrivateFile(`${path}.old`)) !== undefined) await backUp(path);
  else await writeKeyFile(`${path}.old`, (await readPrivateFile(path)) ?? NONE);
  await updateUserFile(path, next);
  await removePrivateFile(`${path}.new`);
}

async function restore(path: string): Promise<void> {
  const old = await readPrivateFile(`${path}.old`);
  if (old !== undefined) {
    // The user may have added another cluster since the hand-off.
    await backUp(path);
    await (old === NONE ? removePrivateFile(path) : updateUserFile(path, old));
  }
  await removePrivateFile(`${path}.old`);
  await removePrivateFile(`${path}.new`);
}

/** Nothing is deleted without a copy: a user may keep a `talosconfig.old` or `talosconfig.new` of their own. */
async function settle(path: string): Promise<void> {
  for (const generation of [`${path}.old`, `${path}.new`]) {
    await backUp(path, generation);
    await removePrivateFile(generation);
  }
}
