import { messageOf } from '../../../pkg/errors/index.ts';
import { markStopping } from '../../../pkg/kube/workloads/stopped-containers.ts';
import type { ContainerStop, PodToEvict } from '../../rotation/workloads/model.ts';
import { parseOwner } from '../workloads/owner.ts';
import type { RestartRequest } from '../workloads/requests.ts';
import { type Actor, machineOf } from './actor.ts';
import { timeLeft } from './apply.ts';
import { viaPlanes } from './kubernetes.ts';

/** Restarts one pod in place, and notes the attempt in the session. */
export async function restartInPlace(actor: Actor, owner: string, pod: PodToEvict, stop: ContainerStop): Promise<void> {
  const { restarts } = actor.session;
  const { at, change } = stop.mark;
  const before = restarts.get(owner);
  const request: RestartRequest = { at, generation: 0, pods: new Set(), system: stop.system, inPlaceFor: change };
  try {
    await stopContainers(actor, { name: pod.name, uid: pod.uid, namespace: parseOwner(owner).namespace }, stop);
    restarts.set(owner, { ...request, evictedAt: at });
  } catch (error) {
    const count = before?.inPlaceFor === change && before.failure?.uid === pod.uid ? before.failure.count + 1 : 1;
    const text = `the containers of its pod ${pod.name} cannot be stopped: ${messageOf(error)}`;
    restarts.set(owner, { ...request, failure: { uid: pod.uid, count, at, text } });
    throw error;
  }
}

/** The mark comes first, so that a container which has replaced a marked one is never taken for an old one. */
async function stopContainers(
  actor: Actor,
  pod: PodToEvict & { readonly namespace: string },
  { node, mark }: ContainerStop,
): Promise<void> {
  const machine = machineOf(actor, node);
  await viaPlanes(actor, (client) => markStopping(client, pod, mark));
  await actor.session.talos(machine, async (client) => {
    const ids = mark.containers.map((each) => `${pod.namespace}/${pod.name}:${each}`);
    const listed = (await client.containers()).filter(({ id }) => ids.includes(id));
    const deadlineMs = timeLeft(actor, node);
    await Promise.all(listed.map(({ id }) => client.stopContainer(id, { deadlineMs })));
  });
}
