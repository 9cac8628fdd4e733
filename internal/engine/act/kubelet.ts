import { movableAddresses } from '../../rotation/virtual-ip.ts';
import type { ListedMachine } from '../machines.ts';
import { readHeld } from '../observe/virtual-ip.ts';
import type { EffectResult } from '../track.ts';
import type { Actor } from './actor.ts';
import { timeLeft } from './apply.ts';
import { withdrawFromService } from './service-endpoints.ts';

/** Restarts a node's kubelet service. Its pods keep running, but before Kubernetes 1.35 are unready until their next probe. */
export async function restartKubelet(actor: Actor, machine: ListedMachine): Promise<EffectResult> {
  const { session, observed } = actor;
  const talos = observed.observation.machines.find(({ name }) => name === machine.name)?.talos;
  const moving = talos?.known ? movableAddresses(talos.value) : [];
  // If the restart will move a virtual IP, first take the node out of the `kubernetes` Service. A kube-proxy that
  // watches through the virtual IP misses changes for up to 30 s after the move.
  const withdrawal = moving.length > 0 ? await withdrawFromService(actor, machine) : undefined;
  let hasFailed = false;
  const isOver = async (): Promise<boolean> =>
    hasFailed || (await session.talos(machine, (client) => readHeld(client, moving))).length === 0;
  const kept = withdrawal?.keepUntil(isOver);
  try {
    await session.talos(machine, (client) =>
      client.restartService('kubelet', { deadlineMs: timeLeft(actor, machine.name) }),
    );
  } catch (error) {
    hasFailed = true;
    throw error;
  } finally {
    await kept;
  }
  if (moving.length === 0 || (await kept)) return {};
  // Such a kube-proxy may still send to this API server, so its stop has to wait like that of any other.
  return { patch: { virtualIpMovedAt: new Date(actor.time.now(observed.observation.operation)).toISOString() } };
}
