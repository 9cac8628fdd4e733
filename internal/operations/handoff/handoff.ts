import {
  ACKNOWLEDGED_BY_ANNOTATION,
  HANDOFF_ANNOTATION,
  handoffToken,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import { withoutLogin } from '../../../pkg/net/index.ts';
import { presentable } from '../../../pkg/pki/index.ts';
import { talosAuthorities } from '../../engine/identities.ts';
import type { EngineStore } from '../../engine/index.ts';
import { type ClusterAccess, type ClusterStore, knownCas, StaleOperationError } from '../../store/index.ts';
import type { ClusterView } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { waitNotice } from '../wait-notice.ts';
import type { CredentialFiles } from './credential-files.ts';
import { makeCredentials } from './credentials.ts';
import { issuedAccess, updateKubeconfig } from './kubeconfig-text.ts';
import { newContext } from './new-context.ts';
import { withUserRoute } from './new-kubeconfig.ts';
import { noteExpiry } from './note-expiry.ts';
import { recordIssued } from './record-issued.ts';
import { retryHandoff } from './retry.ts';
import { keepTalosconfigCopy } from './talosconfig-copy.ts';
import { adminContextOf, updateTalosconfig } from './talosconfig-text.ts';
import { routesOf, verifyCredentials } from './verify.ts';

/** What a hand-off needs. */
export interface HandoffOptions {
  readonly store: ClusterStore & Pick<EngineStore, 'access'>;
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** How long a call that fails is retried. Default: ten minutes. */
  readonly patienceMs?: number | undefined;
  /** Prints one line for the user. */
  readonly say: (line: string) => void;
}

/** New admin credentials that were verified against the cluster. */
export interface IssuedCredentials {
  /** The contents of the two files. They hold private keys. */
  readonly texts: { readonly talosconfig: string; readonly kubeconfig: string };
  /** The endpoints against which the credentials were verified, one line each. */
  readonly tried: readonly string[];
  /**
   * Records the kubeconfig's certificate on the operation. Call it only once the user has the files, because the record
   * lets the controller's own cluster pass its hand-off.
   */
  record(): Promise<void>;
}

/** Stands in for a user who has no files to update, such as one who downloads the credentials. */
const NO_FILES: Pick<CredentialFiles, 'read' | 'path'> = {
  read: async () => ({ talosconfig: undefined, kubeconfig: undefined }),
  path: (name) => name,
};

/** Issues the new credentials and writes them beside the current ones as `*.new`. Returns what they were verified against. */
export async function offerCredentials(options: HandoffOptions, files: CredentialFiles): Promise<readonly string[]> {
  const { texts, tried, record } = await issueCredentials(options, files);
  await files.offer(texts);
  await record();
  const warning = await keepTalosconfigCopy(options.store, texts.talosconfig);
  if (warning !== undefined) options.say(warning);
  return tried;
}

/**
 * Issues a new talosconfig and kubeconfig, based on the user's current `files` if there are any, and verifies them over
 * new connections. Retries transient errors for up to ten minutes per call.
 */
export async function issueCredentials(
  options: HandoffOptions,
  files: Pick<CredentialFiles, 'read' | 'path'> = NO_FILES,
): Promise<IssuedCredentials> {
  const { store, view, clock, signal, patienceMs } = options;
  const onWaiting = waitNotice(clock, options.say);
  const retry = { clock, signal, onWaiting, patienceMs };
  const planes = await retryHandoff(() => view.controlPlanes(), retry);
  const issuedKubeconfig = await retryHandoff(() => view.issueKubeconfig(planes), retry);
  const held = await files.read();
  const known = await knownCas(store);
  const talosconfig = { text: held.talosconfig, path: files.path('talosconfig'), knownCas: known };
  const kubeconfig = { text: held.kubeconfig, path: files.path('kubeconfig'), knownCas: known };
  const access = (await store.access?.()) ?? {};
  const route = files === NO_FILES ? forDownload(access) : access;
  const context = adminContextOf(talosconfig) ?? (await newContext(options, planes, route));
  const state = await store.readState();
  const credentials = await makeCredentials({ state, now: clock.now(), context, issuedKubeconfig });
  const presented = await presentable(credentials.talos.credentials, talosAuthorities(state), clock.now());
  const tried = await verifyCredentials(
    { ...credentials, talos: { ...credentials.talos, credentials: presented } },
    {
      ...retry,
      ...routesOf(view.session),
      controlPlanes: planes,
    },
  );
  // Ichor does not shorten the certificate, because it must last until the end of the rotation, however late that is.
  if (credentials.outlivesSetting) {
    options.say(
      `note: the new kubeconfig is valid for a year, which exceeds cluster.adminKubeconfig.certLifetime. After the rotation, delete it and run: talosctl -n ${planes[0]?.address ?? 'ADDRESS'} kubeconfig`,
    );
  }
  const texts = {
    talosconfig: updateTalosconfig(talosconfig, { ...context, ...credentials.talos }).text,
    kubeconfig: updateKubeconfig(kubeconfig, withUserRoute(issuedAccess(credentials.kubeconfig), route)).text,
  };
  for (const warning of await noteExpiry(store, texts)) options.say(warning);
  return { texts, tried, record: () => recordOrWarn(options, credentials.kubernetesFingerprint) };
}

async function recordOrWarn({ store, say }: HandoffOptions, fingerprint: string | undefined): Promise<void> {
  if (fingerprint === undefined) return;
  await recordIssued(store, fingerprint).catch((error: unknown) => {
    say(`warning: cannot record the new kubeconfig, so its users will be listed as old: ${messageOf(error)}`);
    if (store.isInside?.())
      say('The controller runs in this cluster, so the hand-off now needs an export from ichor cluster bundle-export.');
  });
}

/** Downloaded credentials get the cluster's proxies, but neither their passwords nor this host's server address. */
function forDownload({ talosProxy, kubernetesProxy }: ClusterAccess): ClusterAccess {
  return { talosProxy: withoutLogin(talosProxy), kubernetesProxy: withoutLogin(kubernetesProxy) };
}

/**
 * Switches to the new credentials, then acknowledges the hand-off with the token of the new CAs. The files are written
 * first, so an acknowledged operation always has its credentials in place.
 */
export async function acknowledge(
  store: ClusterStore,
  files: CredentialFiles,
  name: string,
  user?: string,
): Promise<TalosOperation> {
  // The operation may have been aborted while the user read the prompt. Its credentials would then not work.
  await readAtHandoff(store, name);
  await files.take();
  return acknowledgeHandoff(store, name, user);
}

/** Records that the user has the new credentials. Errors: `not-found`, `refused` outside AwaitingCredentials. */
export async function acknowledgeHandoff(store: ClusterStore, name: string, user?: string): Promise<TalosOperation> {
  for (;;) {
    const operation = await readAtHandoff(store, name);
    const token = handoffToken(operation.status.caRotation);
    // Keep an existing acknowledgement, so that the report names whoever acknowledged first.
    if (operation.metadata.annotations[HANDOFF_ANNOTATION] === token) return operation;
    try {
      return await store.updateOperation(operation, {
        annotations: { [HANDOFF_ANNOTATION]: token, ...(user && { [ACKNOWLEDGED_BY_ANNOTATION]: user }) },
      });
    } catch (error) {
      // The engine updated the operation concurrently, so read it and check its stage again.
      if (!(error instanceof StaleOperationError)) throw error;
    }
  }
}

async function readAtHandoff(store: ClusterStore, name: string): Promise<TalosOperation> {
  const operation = await store.readOperation(name);
  if (operation === undefined) throw new OperationError('not-found', `the operation ${name} no longer exists`);
  if (operation.status.stage !== 'AwaitingCredentials') {
    throw new OperationError(
      'refused',
      `the operation ${name} is in stage ${operation.status.stage}; the hand-off can only be completed in stage AwaitingCredentials`,
    );
  }
  return operation;
}
