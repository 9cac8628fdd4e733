import { someNames } from '../names.ts';
import { shownName } from '../workloads/names.ts';
import type { DrainedPod, Outage, Replicas } from './model.ts';

/**
 * What a node's reboot costs a workload, although its pods leave one at a time.
 * - `outage`: it has no ready pod for a time.
 * - `majority`: it has no majority anyway, or would lose it even when healthy.
 * - `degraded`: it loses its majority only because a replica is already down.
 */
export type Cost = 'outage' | 'majority' | 'degraded';

/** The fewest replicas that are more than half. */
export function majorityOf(size: number): number {
  return Math.floor(size / 2) + 1;
}

/**
 * The cost to a pod's workload, if any. Without `takesTurns`, all its pods on the node stop together. `unplaced` of
 * them find no other node although they are not tied.
 */
export function costOf({ replicas }: DrainedPod, takesTurns = true, unplaced = 0): Cost | undefined {
  if (!replicas?.here.some(({ isReady }) => isReady)) return undefined;
  const { size, ready, here, isStateful } = replicas;
  const downAtOnce = (pods: Replicas['here']): number =>
    Math.min(pods.length, Math.max(1, unplaced + pods.filter(({ isTied }) => isTied || !takesTurns).length));
  const left = ready - downAtOnce(here.filter(({ isReady }) => isReady));
  const majority = majorityOf(size);
  if (left === 0) return 'outage';
  if (!isStateful || size < 3 || left >= majority) return undefined;
  return ready >= majority && size - downAtOnce(here) >= majority ? 'degraded' : 'majority';
}

/**
 * Whether a pod must stay for now, because its workload has lost a replica and would lose its majority. Pods that this
 * drain has left without a node are excused only if every replica elsewhere is ready.
 */
export function holdsMajority(pod: DrainedPod, down: readonly Outage[]): boolean {
  if (pod.state !== 'ready' || !pod.replicas?.isStateful || pod.replicas.size < 3) return false;
  const unplaced = down.find(({ owner, state }) => owner === pod.owner && state === 'unplaced');
  if (unplaced === undefined) return costOf(pod) === 'degraded';
  const { size, ready, here } = pod.replicas;
  const left = ready - here.filter(({ isReady }) => isReady).length;
  return !unplaced.isReadyElsewhere && left < majorityOf(size) && ready + unplaced.missing >= majorityOf(size);
}

/** Names the workloads of these pods, each with its count of ready pods. */
export function readyText(pods: readonly DrainedPod[]): string {
  const texts = pods.map(({ owner, replicas }) => `${shownName(owner)}${replicas ? ` (${countText(replicas)})` : ''}`);
  return someNames([...new Set(texts)]);
}

function countText({ ready, size, vacancies }: Replicas): string {
  return `${ready} of ${size} ready${vacancies ? `, with ${someNames(vacancies)} still terminating` : ''}`;
}
