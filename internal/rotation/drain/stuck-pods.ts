import type { Remedies } from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import { blockedBy, type Decision } from '../decision.ts';
import { someNames } from '../names.ts';
import { fix } from '../remedies/remedy.ts';
import type { DrainedPod } from './model.ts';
import { readyText } from './replicas.ts';
import { isExpendable, skipping } from './workloads.ts';

/** Blocks if a pod that would stay keeps a storage daemon on the node, and must not be deleted either. */
export function holdsStorageForGood(node: string, staying: readonly DrainedPod[]): Decision | undefined {
  const names = undeletableText(staying);
  if (names === '') return undefined;
  return blockedBy({
    reason: 'DrainingControlPlane',
    subject: { node },
    message: `${node}: its drain could not finish, because its storage waits for pods that could not come back: ${names}`,
    remedies: [fix('Fix the cause that the message names. Or save their data, and delete these pods yourself.')],
  });
}

/** Names the pods that hold a storage daemon and could not return, with the cause. Empty if there are none. */
export function undeletableText(pods: readonly DrainedPod[]): string {
  return someNames(pods.flatMap(({ pod, holdsDaemon }) => (holdsDaemon?.loss ? `${pod} (${holdsDaemon.loss})` : [])));
}

/** Says what keeps a pod on its node, worded to follow "is". */
export function heldText(pod: DrainedPod): string | undefined {
  const { heldBy = pod.refusal?.text, cannotReturn, state } = pod;
  if (state === 'terminating') return `still terminating, with a grace period of ${pod.graceMs / 1_000} s`;
  if (heldBy !== undefined) return `held by ${heldBy}${lastCopiesText(pod)}`;
  if (pod.holdsMajority) return `waiting, because its eviction would take the majority from ${readyText([pod])}`;
  return cannotReturn && `waiting, because ${cannotReturn.text}`;
}

/** Names the volumes whose only copy a storage daemon protects, as an addition to the pod's name. */
export function lastCopiesText({ lastCopies }: DrainedPod): string {
  return lastCopies ? ` (its node has the last healthy replica of ${someNames(lastCopies.volumes)})` : '';
}

const OPERATOR_DECIDES =
  'An operator protects a pod on this node, which may hold the only good copy of some data. Its log says why. Restore or add a replica on another node, and the operator releases the pod.';

/** The remedies for pods that do not leave. Unlike the general ones, they include no reboot without a drain. */
export function remediesFor(context: Context, pods: readonly DrainedPod[]): { remedies?: Remedies } {
  if (pods.length === 0) return {};
  const advice = fix([...new Set(pods.map(adviceFor))].join(' '));
  const { operation } = context.observation;
  const mayStay = pods.filter(({ servesVolumes, owner }) => !servesVolumes && !isExpendable(operation, owner));
  const skip = skipping(context, 'Let these pods stop with the node, despite what holds them.', mayStay);
  return { remedies: mayStay.length > 0 ? [advice, skip] : [advice] };
}

function adviceFor({ budget, budgets, refusal, product, lastCopies, servesVolumes }: DrainedPod): string {
  if (servesVolumes || budget === 'operated') return (lastCopies && product.releasesLastCopy) ?? OPERATOR_DECIDES;
  const orBudget = 'or change the PodDisruptionBudget so that it allows an eviction.';
  if (budget === 'impossible') return product.needsStandby ?? `Add a replica on another node, ${orBudget}`;
  if (budget === 'exhausted') return `Repair the pods that are not ready, ${orBudget}`;
  const mayBeBudget = budgets.length > 0 && refusal?.isByBudget !== false;
  return mayBeBudget ? `Make room on another node, ${orBudget}` : 'Fix the cause that the message names.';
}
