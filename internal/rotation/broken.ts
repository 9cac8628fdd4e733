import { tracksOf } from '../../api/v1alpha1/index.ts';
import { furthestConfig } from './ca/behind.ts';
import { type Context, controlPlanes, isKnown, type KnownMachine, settledSince, workers } from './context.ts';
import { memberFault } from './gates/etcd-is-whole.ts';
import { reportsEarlierBoot } from './gates/nodes-ready.ts';
import { keysOf } from './keys/context.ts';
import { isAt } from './keys/position.ts';
import type { MachineObservation } from './observation.ts';
import { isServing } from './restart.ts';
import { anyRestartsApiServer } from './track.ts';

// A node counts as broken if it holds a config that an abort can take back, and is unhealthy although no restart is in
// progress. The cause is not diagnosed: the rollback is the cure if the config did it, and harmless otherwise.

/** The broken control plane, if every other one is healthy. Only then can its rollback take down no second member. */
export function brokenPlane(context: Context): KnownMachine | undefined {
  const [plane, ...others] = controlPlanes(context).filter(isUnhealthy);
  return plane !== undefined && others.length === 0 && isKnown(plane) && isBroken(context, plane) ? plane : undefined;
}

/** The broken workers. */
export function brokenWorkers(context: Context): KnownMachine[] {
  return workers(context)
    .filter(isKnown)
    .filter((worker) => isUnhealthy(worker) && isBroken(context, worker));
}

function isBroken(context: Context, node: KnownMachine): boolean {
  if (mayBeRestarting(context, node) || hasJustBooted(context, node)) return false;
  return holdsNewCas(context, node) || holdsNewKeys(context, node);
}

/** Whether someone has just rebooted the node, during the operation. */
function hasJustBooted({ observation: { now, operation }, settings }: Context, { talos }: KnownMachine): boolean {
  const { bootedAt = 0 } = talos.value;
  return bootedAt > Date.parse(operation.metadata.creationTimestamp) && Math.abs(now - bootedAt) < settings.graceMs;
}

/** Whether the node's config has a CA of this rotation. */
export function holdsNewCas(context: Context, node: KnownMachine): boolean {
  return context.observation.store.material !== undefined && furthestConfig(context, node) !== 'Before';
}

/** Whether the node's config has a key of this rotation. */
export function holdsNewKeys(context: Context, { name }: KnownMachine): boolean {
  if (!tracksOf(context.observation.operation.spec).includes('keys')) return false;
  const keys = keysOf(context);
  return keys.record !== undefined && keys.nodes.some((node) => node.name === name && !isAt(keys, node, 'Before'));
}

/** Whether the node cannot be read, or its kubelet, Node, etcd member or API server does not work. */
export function isUnhealthy(machine: MachineObservation): boolean {
  const { talos, node, role } = machine;
  if (!talos.known || !talos.value.kubelet.healthy) return true;
  if (!node.known || node.value?.ready !== true || reportsEarlierBoot(machine)) return true;
  return role === 'controlplane' && (hasEtcdFault(machine) || !isServing(machine));
}

/** Whether the control plane's own etcd member is at fault. An alarm concerns the whole cluster. */
export function hasEtcdFault(plane: MachineObservation): boolean {
  return memberFault(plane)?.reason === 'EtcdNotWhole';
}

/** Whether Ichor's reboot, apply or move of a virtual IP is recent enough to explain why the node is unhealthy. */
export function mayBeRestarting(context: Context, node: KnownMachine): boolean {
  const { virtualIpMove } = context.status;
  return (
    mayBeRestartingEtcd(context, node) ||
    (anyRestartsApiServer(context) && wasJustChanged(context, node)) ||
    (virtualIpMove?.machine === node.name && isRecent(context, virtualIpMove.requestedAt))
  );
}

/** Like `mayBeRestarting`, for etcd alone. */
export function mayBeRestartingEtcd(context: Context, node: KnownMachine): boolean {
  const { status, settings, targets } = context;
  const { etcdRestart } = node.talos.value;
  if (status.etcdRebooting === node.name && settledSince(context, status.etcdRestartedAt) < settings.rebootRetryMs)
    return true;
  return etcdRestart !== undefined && targets.some(({ readAtStart }) => readAtStart) && wasJustChanged(context, node);
}

function wasJustChanged(context: Context, { name }: KnownMachine): boolean {
  return context.status.applied.some(({ machine, appliedAt }) => machine === name && isRecent(context, appliedAt));
}

function isRecent(context: Context, time: string): boolean {
  return settledSince(context, time) < context.settings.graceMs;
}

/** The nodes that the abort has rolled back, and that are unhealthy. */
export function unrecovered(context: Context): KnownMachine[] {
  const rolledBack = context.status.applied.filter(({ stage }) => stage === 'Pending');
  return context.observation.machines
    .filter(isKnown)
    .filter((node) => rolledBack.some(({ machine }) => machine === node.name) && isUnhealthy(node));
}
