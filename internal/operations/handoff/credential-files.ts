import { listForOwner } from '../../store/directory/git-guard.ts';
import { keyGuard } from '../../store/directory/tracked-keys.ts';
import type { KeyGuard } from '../../store/files/atomic-file.ts';
import { credentialPath } from '../../store/index.ts';
import { backUp, readPrivateFile, removePrivateFile, updateUserFile, writeSideFile } from './private-file.ts';

/** An empty *.old file marks a file that did not exist before the hand-off, so that an abort removes the new one. */
const NONE = '';

/** A hand-off and its abort must write even a tracked file, or the user is left without credentials that work. */
const UNGUARDED = undefined;

/** The two credential files of a cluster. */
const NAMES = ['talosconfig', 'kubeconfig'] as const;

/** The contents of the two credential files. A field is absent if its file does not exist. */
export interface CredentialTexts {
  readonly talosconfig: string | undefined;
  readonly kubeconfig: string | undefined;
}

/**
 * The credential files in a cluster directory. A hand-off has three generations. `talosconfig` and `kubeconfig` are in
 * use. `*.new` are verified and wait for the switch. `*.old` are the previous ones, which are kept until the rotation
 * ends in case it is aborted.
 */
export interface CredentialFiles {
  path(name: (typeof NAMES)[number]): string;
  read(): Promise<CredentialTexts>;
  /** Writes the new credentials as `*.new`, beside the current ones. */
  offer(texts: { readonly talosconfig: string; readonly kubeconfig: string }): Promise<void>;
  /** Reads the credentials that wait for the switch. */
  readNew(): Promise<CredentialTexts>;
  /** Switches to `*.new`, and keeps the pre-rotation credentials as `*.old`. */
  take(): Promise<void>;
  /** Reads the pre-rotation credentials, if they still exist. */
  readOld(): Promise<CredentialTexts>;
  /** Restores the pre-rotation credentials after an abort. */
  restore(): Promise<void>;
  /** Turns `*.old` and `*.new` into backups after the rotation has ended. */
  settle(): Promise<void>;
  /** Replaces the current credentials, outside a hand-off. By default, no tracked file gets a plain key. */
  write(texts: Partial<{ readonly talosconfig: string; readonly kubeconfig: string }>, guard?: KeyGuard): Promise<void>;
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
      for (const name of NAMES) await writeSideFile(path(name, '.new'), texts[name]);
    },
    readNew: () => readAll('.new'),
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
    async write(texts, guard = keyGuard()) {
      for (const name of NAMES) {
        const next = texts[name];
        if (next === undefined) continue;
        // Back the file up unless *.old exists, which itself becomes the backup at the end of the rotation.
        if ((await readPrivateFile(path(name, '.old'))) === undefined) await backUp(path(name));
        await replace(path(name), next, guard);
      }
    },
  };
}

async function replace(path: string, text: string, guard: KeyGuard | undefined): Promise<void> {
  await listForOwner(path);
  await updateUserFile(path, text, guard);
}

async function take(path: string): Promise<void> {
  const next = await readPrivateFile(`${path}.new`);
  if (next === undefined) return;
  // If the switch is repeated (after a crash, or by a second user), *.old must keep the pre-rotation credentials.
  if ((await readPrivateFile(`${path}.old`)) !== undefined) await backUp(path);
  else await writeSideFile(`${path}.old`, (await readPrivateFile(path)) ?? NONE);
  await replace(path, next, UNGUARDED);
  await removePrivateFile(`${path}.new`);
}

async function restore(path: string): Promise<void> {
  const old = await readPrivateFile(`${path}.old`);
  if (old !== undefined) {
    // Back the file up first, because the user may have added another cluster to it since the hand-off.
    await backUp(path);
    await (old === NONE ? removePrivateFile(path) : updateUserFile(path, old, UNGUARDED));
  }
  await removePrivateFile(`${path}.old`);
  await removePrivateFile(`${path}.new`);
}

/** Backs up and removes `PATH.old` and `PATH.new`. They are backed up because they may be the user's own files. */
async function settle(path: string): Promise<void> {
  for (const generation of [`${path}.old`, `${path}.new`]) {
    await backUp(path, generation);
    await removePrivateFile(generation);
  }
}
