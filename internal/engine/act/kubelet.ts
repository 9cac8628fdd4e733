import type { ListedMachine } from '../machines.ts';
import type { Actor } from './actor.ts';
import { timeLeft } from './apply.ts';

/** Restarts a node's kubelet service. Running workloads are not affected. */
export async function restartKubelet(actor: Actor, machine: ListedMachine): Promise<void> {
  await actor.session.talos(machine, (client) =>
    client.restartService('kubelet', { deadlineMs: timeLeft(actor, machine.name) }),
  );
}
