import { isRepair, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { certainReboots } from '../ca/plan-order.ts';
import { type Context, controlPlanes } from '../context.ts';
import { delivered } from '../join/delivery.ts';
import { someNames } from '../names.ts';
import { isLeakResponse } from '../queue.ts';
import { giveUpCommand } from '../workloads/data.ts';
import { isSkippedBy } from '../workloads/names.ts';
import { mayReboot } from './need.ts';

// No reboot keeps an emptyDir or a pod without a controller, with or without a drain.

/** A pod of which something ends with a reboot of its node. */
export interface Loss {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** Its workload, as `namespace/Kind/name`. */
  readonly owner: string;
  /** Its emptyDirs that hold data. */
  readonly volumes: readonly string[];
  /** Whether nothing recreates it. */
  readonly isBare: boolean;
  readonly isGivenUp: boolean;
}

const MAX_NAMED = 100;

/** The nodes that a rotation reboots whatever happens. */
export function rebootedNodes(context: Context): string[] {
  if (delivered(context, 'reboot').length > 0) return context.observation.machines.map(({ name }) => name);
  return certainReboots(context, 'Accepting');
}

/** The nodes that a rotation may reboot without asking again. */
export function nodesAtRisk(context: Context): string[] {
  const asks = protectsData(context.observation.operation) || !mayReboot(context.targets);
  return [...new Set([...rebootedNodes(context), ...(asks ? [] : controlPlanes(context).map(({ name }) => name))])];
}

/** Whether an operation asks before a reboot erases something. */
export function protectsData(operation: TalosOperation): boolean {
  return operation.spec.drain !== 'Never' && !isLeakResponse(operation) && !isRepair(operation.spec);
}

/** The losses that their owner has not given up. */
export function unaccepted({ spec }: TalosOperation, losses: readonly Loss[]): Loss[] {
  return losses.filter(({ owner, isGivenUp }) => !isGivenUp && !isSkippedBy(spec.skipWorkloads, owner));
}

/** Names each pod, and what it would lose. */
export function lossesText(losses: readonly Loss[]): string {
  const texts = losses.map(({ namespace, name, volumes, isBare }) => {
    const what = [volumes.length > 0 && `emptyDir ${volumes.join(', ')}`, isBare && 'nothing recreates it'];
    return `${namespace}/${name} (${what.filter(Boolean).join('; ')})`;
  });
  return someNames(texts, MAX_NAMED);
}

/** Why a rotation with these losses does not start. */
export function lossMessage(losses: readonly Loss[]): string {
  return `a reboot would erase these pods or their data: ${lossesText(losses)}`;
}

/** The ways out of that, with one command for each namespace. */
export function lossAdvice(losses: readonly Loss[]): string {
  const commands = [...Map.groupBy(losses, ({ namespace }) => namespace)].map(([namespace, pods]) =>
    giveUpCommand(
      namespace,
      pods.map(({ name }) => name),
    ),
  );
  return `To keep them, move the data to a persistent volume, or the pods to a node that does not reboot. To give them up, run this in that cluster:\n${commands.join('\n')}`;
}
