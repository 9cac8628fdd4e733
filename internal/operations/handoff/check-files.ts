import type { CredentialFiles } from './credential-files.ts';
import { readEntries } from './kubeconfig-entries.ts';
import { contextsOf } from './talosconfig-text.ts';

/** Throws what the hand-off would throw for a talosconfig or a kubeconfig that it cannot edit. Only reads. */
export async function checkCredentialFiles(files: CredentialFiles): Promise<void> {
  const { talosconfig, kubeconfig } = await files.read();
  contextsOf({ text: talosconfig, path: files.path('talosconfig'), knownCas: [] });
  readEntries(kubeconfig, files.path('kubeconfig'));
}
