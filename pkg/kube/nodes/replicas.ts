import type { PodObject } from '../objects.ts';
import type { KubeClient } from '../transport/client.ts';
import { isStateful, type Members } from '../workloads/members.ts';
import { placedAt, stateOf } from '../workloads/pod-start.ts';
import { isReady, troubleAt } from '../workloads/pod-trouble.ts';
import { controllerOf } from '../workloads/pods.ts';
import { readScale } from './readiness.ts';
import type { TieReader } from './ties.ts';
import { vacanciesOf } from './vacancies.ts';

/** The pods of a workload, seen from one node. */
export interface Replicas {
  /** How many it should have. */
  readonly size: number;
  /** The terminating pods that this size includes, by name. */
  readonly vacancies?: readonly string[];
  readonly ready: number;
  /** It is a StatefulSet or belongs to an operator, so it may need a majority. */
  readonly isStateful: boolean;
  /** When the latest of its unready pods turned so, in ms since the epoch. */
  readonly unreadySince: number | undefined;
  /** When the latest of its starting pods got its node, which can be long after its creation. */
  readonly startingSince: number | undefined;
  /** Those on the node. */
  readonly here: readonly { readonly isReady: boolean; readonly isTied: boolean }[];
}

/** From where and when the pods are counted. Times are in ms since the epoch. */
interface Viewpoint {
  readonly node: string | undefined;
  readonly now: number;
  /** When the rotation began. */
  readonly startedAt: number;
  readonly isTied: TieReader;
}

/** Counts the pods of a workload. */
export async function readReplicas(
  client: KubeClient,
  { owner, kind, restartable, pods, leaving }: Members,
  { node, now, startedAt, isTied }: Viewpoint,
): Promise<Replicas> {
  const apiVersion = restartable ? undefined : pods.map(controllerOf)[0]?.apiVersion;
  // A replica that is down may have no pod at all.
  const scale = isStateful({ kind }) ? await readScale(client, { owner, apiVersion }) : 0;
  const vacancies = scale === Infinity ? vacanciesOf({ pods, leaving }, startedAt) : [];
  const troubles = pods.flatMap((pod) => troubleAt(pod, now)?.since ?? []);
  const starting = pods.filter((pod) => stateOf(pod, now, placedAt(pod)) === 'starting');
  const placeOf = async (pod: PodObject) => ({ isReady: isReady(pod, now), isTied: await isTied(pod) });
  return {
    size: scale > 0 && Number.isFinite(scale) ? scale : pods.length + vacancies.length,
    ...(vacancies.length > 0 && { vacancies }),
    ready: pods.length - troubles.length,
    isStateful: isStateful({ kind }),
    unreadySince: latest(troubles),
    startingSince: latest(starting.map(placedAt)),
    here: await Promise.all(pods.filter(({ spec }) => spec.nodeName === node).map(placeOf)),
  };
}

function latest(times: readonly number[]): number | undefined {
  return times.length > 0 ? Math.max(...times) : undefined;
}
