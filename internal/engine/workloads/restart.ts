import {
  coveringBudgets,
  deletePod,
  evictPod,
  type KubeClient,
  listWorkloadPods,
  markRestarted,
  readWorkload,
  restartWorkload,
  whyNotRestartable,
} from '../../../pkg/kube/index.ts';
import { refreshVolumes } from '../../../pkg/kube/workloads/stopped-containers.ts';
import type { PodToEvict, RestartEffect } from '../../rotation/workloads/model.ts';
import type { Actor } from '../act/actor.ts';
import { restartInPlace } from '../act/containers.ts';
import { EffectRefusedError } from '../act/effect-error.ts';
import { viaPlanes } from '../act/kubernetes.ts';
import { isOwnPod, type OwnPod } from './own-pod.ts';
import { parseOwner } from './owner.ts';
import { budgetsOfRollout, heldByBudget } from './precautions.ts';
import type { RestartRequest } from './requests.ts';
import { surveyOf } from './survey.ts';

/** Performs one step of a restart. A rollout or an eviction needs the workload's PodDisruptionBudgets to allow it. */
export async function restartOwner(
  actor: Actor,
  { owner, evict, replacements, refresh, failed }: RestartEffect,
): Promise<void> {
  const { namespace } = parseOwner(owner);
  if (failed !== undefined) {
    for (const pod of failed) await viaPlanes(actor, (client) => deletePod(client, { ...pod, namespace }));
    return;
  }
  const { restarts } = actor.session;
  // Use one timestamp for every API server that is tried, so that a repeated write starts only one rollout.
  const at = actor.time.now(actor.observed.observation.operation);
  if (refresh !== undefined) {
    surveyOf(actor.session).files.refreshedAt.set(refresh.uid, at);
    // Ignore a failure: the kubelet also updates the volumes by itself.
    await viaPlanes(actor, (client) => refreshVolumes(client, { ...refresh, namespace }, at)).catch(() => undefined);
    return;
  }
  const note = (change: Partial<RestartRequest>): void => void Object.assign(restarts.get(owner) ?? {}, change);
  if (replacements !== undefined) {
    note({ isMarked: true });
    // Ignore failures: a pod that does not get the restart annotation is at worst restarted once more.
    for (const pod of replacements)
      await viaPlanes(actor, (client) => markRestarted(client, namespace, pod, at)).catch(() => undefined);
  } else if (evict?.inPlace !== undefined) {
    await restartInPlace(actor, owner, evict, evict.inPlace);
  } else if (evict === undefined) {
    restarts.set(owner, await viaPlanes(actor, (client) => requestRestart(client, owner, at)));
  } else {
    if (evict.isFirst)
      restarts.set(owner, await viaPlanes(actor, (client) => beginEvictions(client, owner, at, actor.session.ownPod)));
    if (evict.hasStandbys) note({ hasStandbys: true });
    await viaPlanes(actor, (client) => evictOne(client, owner, evict));
    note({ evictedAt: at, replacedAt: undefined });
  }
  // This role depends on the rotation, so the pods do not show it.
  const { stalePods } = actor.observed.observation.kubernetes;
  if (stalePods?.known && stalePods.value.some((each) => each.owner === owner && each.system === 'storage'))
    note({ system: 'storage' });
}

async function beginEvictions(
  client: KubeClient,
  owner: string,
  at: number,
  own: OwnPod | undefined,
): Promise<RestartRequest> {
  const name = parseOwner(owner);
  const pods = await listWorkloadPods(client, name, await readWorkload(client, name));
  const ready = pods.filter(({ isReady }) => isReady).length;
  const others = pods.filter((pod) => !isOwnPod(own, pod));
  return { at, generation: 0, pods: new Set(others.map(({ uid }) => uid)), system: pods[0]?.system, ready };
}

/** Requests a rollout. Errors: `EffectRefusedError` if the workload cannot be restarted now. */
async function requestRestart(client: KubeClient, owner: string, at: number): Promise<RestartRequest> {
  const name = parseOwner(owner);
  const object = await readWorkload(client, name);
  const budgets = budgetsOfRollout(name, object, await coveringBudgets(client, name.namespace, object));
  const why = whyNotRestartable(object) ?? heldByBudget(budgets);
  if (why !== undefined) throw new EffectRefusedError(`${owner} cannot be restarted: ${why}`);
  const pods = await listWorkloadPods(client, name, object);
  const { generation = 0 } = (await restartWorkload(client, name, at)).metadata;
  return { at, generation, pods: new Set(pods.map(({ uid }) => uid)), system: pods[0]?.system };
}

async function evictOne(client: KubeClient, owner: string, pod: PodToEvict): Promise<void> {
  const result = await evictPod(client, { name: pod.name, uid: pod.uid, namespace: parseOwner(owner).namespace });
  if (result.kind === 'held') throw new EffectRefusedError(`${owner}: cannot evict ${pod.name}: ${result.why}`);
}
