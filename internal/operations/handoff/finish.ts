import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type Certificate, verifyChain } from '../../../pkg/pki/index.ts';
import type { EngineStore } from '../../engine/index.ts';
import { type ClusterStore, currentCas, knownCas } from '../../store/index.ts';
import type { ClusterView } from '../cluster-view.ts';
import { guardAfterLeak } from '../leak-on-record.ts';
import type { CredentialFiles, CredentialTexts } from './credential-files.ts';
import { adminsOf, readEntries } from './kubeconfig-entries.ts';
import { issuedAccess, updateKubeconfig } from './kubeconfig-text.ts';
import { newContext } from './new-context.ts';
import { withUserRoute } from './new-kubeconfig.ts';
import { noteExpiry } from './note-expiry.ts';
import { refreshTalosconfig, whyRenewKubeconfig } from './refresh.ts';
import { type RetryOptions, retryHandoff } from './retry.ts';
import { adminContextOf } from './talosconfig-text.ts';

/** Options for updating the credentials of a cluster directory. */
export interface FinishOptions extends RetryOptions {
  readonly store: ClusterStore & Pick<EngineStore, 'access'>;
  readonly files: CredentialFiles;
  readonly view: ClusterView;
  /** Whether to create a kubeconfig if there is none. */
  readonly makeKubeconfig: boolean;
}

/**
 * Updates the credentials of a cluster directory to match its bundle, outside a rotation. It clears leftover hand-off
 * files, makes both files trust only the bundle's CAs, and renews certificates that expire soon. It runs at the end of
 * every rotation, and again if that was interrupted.
 *
 * @returns one line for each change
 */
export async function finishCredentials(options: FinishOptions): Promise<string[]> {
  const { store, files, view, clock } = options;
  const { bundle } = await store.readState();
  const now = clock.now();
  const held = { files, bundle, now, knownCas: await knownCas(store) };
  const said: string[] = [];
  const talos = await refreshTalosconfig({
    ...held,
    guard: guardAfterLeak(options),
    fallback: async () =>
      newContext(options, await retryHandoff(() => view.controlPlanes(), options), (await store.access?.()) ?? {}),
  });
  if (talos.said !== undefined) said.push(talos.said);
  const kubeconfig = await refreshKubeconfig(options, held);
  if (kubeconfig !== undefined) said.push(kubeconfig);
  await files.settle();
  return [...said, ...(await noteExpiry(store, await files.read()))];
}

interface Held {
  readonly files: CredentialFiles;
  readonly bundle: SecretsBundle;
  readonly now: number;
  readonly knownCas: readonly string[];
}

async function refreshKubeconfig(options: FinishOptions, held: Held): Promise<string | undefined> {
  const { files, bundle, now } = held;
  const { kubeconfig } = await files.read();
  if (kubeconfig === undefined && !options.makeKubeconfig) return undefined;
  const file = { text: kubeconfig, path: files.path('kubeconfig'), knownCas: held.knownCas };
  const why = whyRenewKubeconfig(file, bundle, now);
  if (why === undefined) return undefined;
  const issued = await retryHandoff(
    async () => options.view.issueKubeconfig(await options.view.controlPlanes()),
    options,
  );
  const route = (await options.store.access?.()) ?? {};
  const { text, context } = updateKubeconfig(file, withUserRoute(issuedAccess(issued), route));
  await files.write({ kubeconfig: text }, guardAfterLeak(options));
  return `Issued an admin certificate for context "${context}" in ${file.path} (${why})`;
}

/**
 * Clears the hand-off files of an operation that another process ended. After an abort it restores the previous
 * credentials, and after a completed rotation it keeps the new ones.
 *
 * @returns a description of the change, if any
 */
export async function settleLeftovers(
  { store, files }: Pick<FinishOptions, 'store' | 'files'>,
  now: number,
): Promise<string | undefined> {
  const { bundle, record } = await store.readState();
  // Leave the files alone while a rotation is in progress, because it may yet be aborted.
  if (record !== undefined) return undefined;
  const old = await files.readOld();
  if (old.talosconfig === undefined && old.kubeconfig === undefined) {
    // Back up any *.new files that the user never switched to.
    await files.settle();
    return undefined;
  }
  const current = await files.read();
  if (wasAbandoned(bundle, { current, old }, now)) {
    await files.restore();
    return 'restored the credentials from before the aborted rotation. If you merged the new ones, run ichor cluster credentials with --merge again';
  }
  await files.settle();
  return 'moved the previous credentials to *.backup-*';
}

/** For each of the two files, whether the bundle's CA issued its admin certificate; `undefined` if it has none. */
function acceptance(bundle: SecretsBundle, texts: CredentialTexts, now: number): (boolean | undefined)[] {
  const cas = currentCas({ bundle, record: undefined });
  const talos = adminContextOf({ text: texts.talosconfig, path: 'talosconfig', knownCas: cas })?.credentials;
  const [kubernetes] = adminsOf(readEntries(texts.kubeconfig, 'kubeconfig'), cas);
  return [
    talos && isBy(talos.certificate, bundle.talos.certificate, now),
    kubernetes && isBy(kubernetes.certificate, bundle.kubernetes.certificate, now),
  ];
}

/** Whether the rotation that left `*.old` was aborted: those credentials match the bundle, and the current do not. */
function wasAbandoned(
  bundle: SecretsBundle,
  texts: { current: CredentialTexts; old: CredentialTexts },
  now: number,
): boolean {
  const current = acceptance(bundle, texts.current, now);
  // If the current credentials work, assume no abort and do not parse *.old: it may be the user's own file.
  if (current[0] === true && current[1] !== false) return false;
  const old = acceptance(bundle, texts.old, now);
  return !old.includes(false) && current.some((works, index) => works === false || (!works && old[index]));
}

/** Whether this CA signed the certificate, regardless of expiry. */
function isBy(leaf: Certificate, ca: Certificate, now: number): boolean {
  const at = Math.min(Math.max(now, leaf.notBefore), leaf.notAfter);
  return verifyChain(leaf, [ca], { now: at, usage: 'client' }).ok;
}
