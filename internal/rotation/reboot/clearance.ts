import type { CaRotationStatus } from '../../../api/v1alpha1/index.ts';
import { type Context, type KnownMachine, timestamp } from '../context.ts';
import { type Decision, updateStatus } from '../decision.ts';
import { workloadsSurvive } from '../drain/obstacles.ts';
import type { MachineObservation } from '../observation.ts';
import { lapsesPassed, onlyNodeRecovered, workloadsReturned } from './readiness.ts';
import { storageRecovered } from './storage.ts';
import { nothingIsErased } from './unasked.ts';

/** Whether the status names this boot of the node as the next to end. */
export function rebootsNext({ nextReboot }: CaRotationStatus, { name, talos }: MachineObservation): boolean {
  return nextReboot?.machine === name && talos.known && nextReboot.bootID === talos.value.bootId;
}

/**
 * Checks that storage and workloads can do without a node, before anything is taken from it. Naming the node in the
 * status makes the following observations read them.
 */
export function clearance(context: Context, machine: KnownMachine): Decision | undefined {
  const { status, observation } = context;
  const { name, talos } = machine;
  if (observation.reboot === undefined || status.etcdDraining !== undefined) return undefined;
  if (status.nextReboot !== undefined && rebootsNext(status, machine))
    return (
      nothingIsErased(context, machine) ??
      storageRecovered(context, status.nextReboot) ??
      workloadsReturned(context) ??
      onlyNodeRecovered(context) ??
      lapsesPassed(context, status.nextReboot.since) ??
      workloadsSurvive(context, name)
    );
  const nextReboot = { machine: name, bootID: talos.value.bootId, since: timestamp(context) };
  return updateStatus('RollingControlPlanes', `${name}: checking its workloads before its reboot`, { nextReboot });
}
