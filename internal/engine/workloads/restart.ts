import {
  coveringBudgets,
  deletePod,
  evictPod,
  type KubeClient,
  listWorkloadPods,
  readWorkload,
  restartWorkload,
  whyNotRestartable,
} from '../../../pkg/kube/index.ts';
import type { PodToEvict, RestartEffect } from '../../rotation/workloads/model.ts';
import type { Actor } from '../act/actor.ts';
import { EffectRefusedError } from '../act/effect-error.ts';
import { viaPlanes } from '../act/kubernetes.ts';
import { parseOwner } from './owner.ts';
import type { RestartRequest } from './requests.ts';
import { heldByBudget } from './rollouts.ts';

/** Starts one rollout or evicts one pod, if the workload's PodDisruptionBudgets allow a disruption now, or deletes failed pods. */
export async function restartOwner(actor: Actor, { owner, evict, failed }: RestartEffect): Promise<void> {
  if (failed !== undefined) {
    const { namespace } = parseOwner(owner);
    for (const pod of failed) await viaPlanes(actor, (client) => deletePod(client, { ...pod, namespace }));
    return;
  }
  const { restarts } = actor.session;
  // One time for all API servers that may be asked: the same annotation twice starts one rollout.
  const at = actor.time.now(actor.observed.observation.operation);
  if (evict === undefined) {
    restarts.set(owner, await viaPlanes(actor, (client) => requestRestart(client, owner, at)));
    return;
  }
  await viaPlanes(actor, (client) => evictOne(client, owner, evict));
  const request = restarts.get(owner);
  if (request !== undefined) request.evictedAt = at;
}

/** Requests a rollout. Errors: `EffectRefusedError` if the workload cannot be restarted now. */
async function requestRestart(client: KubeClient, owner: string, at: number): Promise<RestartRequest> {
  const name = parseOwner(owner);
  const object = await readWorkload(client, name);
  const why = whyNotRestartable(object) ?? heldByBudget(await coveringBudgets(client, name.namespace, object));
  if (why !== undefined) throw new EffectRefusedError(`${owner} cannot be restarted: ${why}`);
  const pods = await listWorkloadPods(client, name, object);
  const { generation = 0 } = (await restartWorkload(client, name, at)).metadata;
  return { at, generation, pods: new Set(pods.map(({ uid }) => uid)), system: pods[0]?.system };
}

async function evictOne(client: KubeClient, owner: string, pod: PodToEvict): Promise<void> {
  const result = await evictPod(client, { ...pod, namespace: parseOwner(owner).namespace });
  if (result.kind === 'held') throw new EffectRefusedError(`${owner}: cannot evict ${pod.name}: ${result.why}`);
}
