import type { ListedMachine } from '../machines.ts';
import type { Actor } from './actor.ts';
import { timeLeft } from './apply.ts';
import { withdrawFromService } from './service-endpoints.ts';

/** Restarts a node's kubelet service. Running workloads are not affected. */
export async function restartKubelet(actor: Actor, machine: ListedMachine): Promise<void> {
  const talos = actor.observed.observation.machines.find(({ name }) => name === machine.name)?.talos;
  // The virtual IP is about to move. A kube-proxy that watches through it then misses changes for up to 30 s.
  if (talos?.known && talos.value.virtualIp === 'held') await withdrawFromService(actor, machine);
  await actor.session.talos(machine, (client) =>
    client.restartService('kubelet', { deadlineMs: timeLeft(actor, machine.name) }),
  );
}
