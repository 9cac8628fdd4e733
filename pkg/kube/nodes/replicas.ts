import type { PodObject } from '../objects.ts';
import { parseTime } from '../times.ts';
import type { KubeClient } from '../transport/client.ts';
import { isStateful, type Members } from '../workloads/members.ts';
import { stateOf } from '../workloads/pod-start.ts';
import { isReady, troubleAt } from '../workloads/pod-trouble.ts';
import { controllerOf } from '../workloads/pods.ts';
import { readScale } from './readiness.ts';
import type { TieReader } from './ties.ts';

/** The pods of a workload, seen from one node. */
export interface Replicas {
  /** How many it should have. */
  readonly size: number;
  readonly ready: number;
  /** It is a StatefulSet or belongs to an operator, so it may need a majority. */
  readonly isStateful: boolean;
  /** When the latest of its unready pods turned so, in ms since the epoch. */
  readonly unreadySince: number | undefined;
  /** When the latest of its starting pods was created. */
  readonly startingSince: number | undefined;
  /** Those on the node. */
  readonly here: readonly { readonly isReady: boolean; readonly isTied: boolean }[];
}

const AT_ONCE_MS = 60_000;

/** Counts the pods of a workload. */
export async function readReplicas(
  client: KubeClient,
  { owner, kind, restartable, pods, leaving }: Members,
  { node, now, isTied }: { readonly node: string | undefined; readonly now: number; readonly isTied: TieReader },
): Promise<Replicas> {
  const apiVersion = restartable ? undefined : pods.map(controllerOf)[0]?.apiVersion;
  // A replica that is down may have no pod at all.
  const scale = isStateful({ kind }) ? await readScale(client, { owner, apiVersion }) : 0;
  const vacancies = scale === Infinity ? leaving.filter((old) => !pods.some((pod) => replaces(pod, old))).length : 0;
  const troubles = pods.flatMap((pod) => troubleAt(pod, now)?.since ?? []);
  const starting = pods.filter((pod) => stateOf(pod, now) === 'starting');
  const placeOf = async (pod: PodObject) => ({ isReady: isReady(pod, now), isTied: await isTied(pod) });
  return {
    size: scale > 0 && Number.isFinite(scale) ? scale : pods.length + vacancies,
    ready: pods.length - troubles.length,
    isStateful: isStateful({ kind }),
    unreadySince: latest(troubles),
    startingSince: latest(starting.flatMap(({ metadata }) => parseTime(metadata.creationTimestamp) ?? [])),
    here: await Promise.all(pods.filter(({ spec }) => spec.nodeName === node).map(placeOf)),
  };
}

/** Most operators create a replica again only when its old pod is gone. The others do so at once. */
function replaces({ metadata: { creationTimestamp } }: PodObject, { metadata }: PodObject): boolean {
  const { deletionTimestamp = '', deletionGracePeriodSeconds = 0 } = metadata;
  const afterMs = Date.parse(creationTimestamp) - Date.parse(deletionTimestamp) + deletionGracePeriodSeconds * 1_000;
  return afterMs >= 0 && afterMs <= AT_ONCE_MS;
}

function latest(times: readonly number[]): number | undefined {
  return times.length > 0 ? Math.max(...times) : undefined;
}
