import { relative } from 'node:path';
import { isRepair, sourceName, type TalosOperation } from '../../api/v1alpha1/index.ts';
import { sealingKey } from '../../pkg/bundle/index.ts';
import { areLabAddresses } from '../../pkg/net/lab-network.ts';
import { type BundleFacts, type SourceOutcome, stepsAfterwards } from '../rotation/owner-steps/afterwards.ts';
import { type HandOff, stepsBeforeSwitch } from '../rotation/owner-steps/before-switch.ts';
import type { OwnerStep } from '../rotation/owner-steps/step.ts';
import { readEvidence } from './evidence.ts';
import { isKeyDocument } from './key-files.ts';
import { readPartialRotation } from './source-bundle.ts';
import type { ClusterStore, UnexportedCopy } from './store.ts';

const INCOMPLETE: OwnerStep = {
  text: 'Steps may be missing here, because Ichor could not read all of its records. Check the cluster',
  command: 'cluster status',
};

/** What the owner must do now: the steps at the hand-off, or those after the rotation. */
export async function readOwnerSteps(store: ClusterStore, operation: TalosOperation): Promise<OwnerStep[]> {
  return [...stepsBeforeSwitch(await readHandOff(store, operation)), ...(await readStepsAfterwards(store, operation))];
}

/** The hand-off as the store knows it. Keys that cannot be read count as not exported. */
export async function readHandOff(store: ClusterStore, operation: TalosOperation): Promise<HandOff> {
  if (operation.status.stage !== 'AwaitingCredentials') return { operation };
  return { operation, isExportDue: await store.isExportDue?.().catch(() => true) };
}

/** What the owner must do after a rotation. Empty until it has completed. A failed read becomes a step. */
export async function readStepsAfterwards(store: ClusterStore, operation: TalosOperation): Promise<OwnerStep[]> {
  const { metadata, spec, status } = operation;
  if (status.phase !== 'Completed' || isRepair(spec)) return [];
  let isComplete = true;
  const unread = (): undefined => {
    isComplete = false;
  };
  const evidence = await readEvidence(store, metadata.name).catch(unread);
  const steps = stepsAfterwards(operation, {
    ...(evidence?.uid === metadata.uid && evidence),
    merges: await mergesCredentials(store),
    ...(await readBundleFacts(store).catch(unread)),
    isController: store.directory === undefined,
    source: await sourceOutcome(store, operation).catch(unread),
    policies: spec.rotation?.compromised ? await store.policies?.().catch(unread) : undefined,
  });
  return isComplete ? steps : [...steps, INCOMPLETE];
}

/**
 * Whether the cluster's credentials belong in the user's own talosconfig and kubeconfig. A lab's do not. With a
 * controller, merging the kubeconfig could switch kubectl to another cluster.
 */
export async function mergesCredentials(store: ClusterStore): Promise<boolean> {
  return store.directory !== undefined && !areLabAddresses(await store.endpoints().catch(() => []));
}

/** The outcome of a rotation to a source bundle, or `undefined` if Ichor generated the secrets. */
export async function sourceOutcome(store: ClusterStore, { spec }: TalosOperation): Promise<SourceOutcome | undefined> {
  const to = spec.rotation?.to;
  if (to === undefined) return undefined;
  const partial = await readPartialRotation(store, (await store.readState()).bundle);
  return {
    name: sourceName(to),
    remaining: partial?.remaining ?? [],
    onlyInStore: (await store.listDocuments()).filter(isKeyDocument),
  };
}

/** What the steps after a change of the bundle depend on. A user who may not read the bundle gets the usual steps. */
export async function readBundleFacts(store: ClusterStore): Promise<BundleFacts> {
  const bundle = (await store.readBundle().catch(() => undefined))?.bundle;
  return { unexported: await unexportedName(store), isIdentityWeak: bundle && sealingKey(bundle) === undefined };
}

/** Names the copy that keeps the bundle's keys until they are exported, if there is one. */
export async function unexportedName({ directory = '', kept }: ClusterStore): Promise<string | undefined> {
  const copy = (await kept?.copies())?.find(({ state }) => state !== 'other-keys');
  return copy && copyName(directory, copy);
}

/** A copy's path in its directory, with a warning if it is plain. */
export function copyName(directory: string, { path, encrypted }: UnexportedCopy): string {
  return `${relative(directory, path)}${encrypted ? '' : ' (NOT encrypted)'}`;
}
