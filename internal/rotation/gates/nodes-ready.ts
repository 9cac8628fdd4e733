import { type Context, controlPlanes, isKnown } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { anyOf, heldBy, joinTargets } from '../join/state.ts';
import { configStageOf, type MachineObservation } from '../observation.ts';

/** Every machine has a Node that is Ready with a fresh heartbeat, in the boot that the machine itself reports. */
export function nodesReady(context: Context): Blocker | undefined {
  // No Node can stay Ready while every control plane needs its next config to recover.
  const planes = controlPlanes(context);
  if (planes.length > 0 && planes.every(({ name }) => context.cutOff?.has(name))) return undefined;
  for (const machine of context.observation.machines) {
    if (context.cutOff?.has(machine.name) || isShutOut(context, machine) || cannotRegister(context, machine)) continue;
    if (!machine.node.known)
      return { reason: 'KubernetesUnknown', message: `the Node of ${machine.name}: ${machine.node.message}` };
    const node = machine.node.value;
    const subject = { node: machine.name };
    if (node === undefined)
      return { reason: 'NodeNotReady', message: `${machine.name} has no Node; expected one that is Ready`, subject };
    if (!node.ready)
      return { reason: 'NodeNotReady', message: `Node ${node.name}: ${node.readyMessage}; expected Ready`, subject };
    if (machine.talos.known && reportsEarlierBoot(machine)) {
      const message = `Node ${node.name} last reported Ready before its reboot; expected its kubelet to report boot ${machine.talos.value.bootId}`;
      return { reason: 'NodeNotReady', message, subject };
    }
  }
  return undefined;
}

/** Whether a Node is Ready with a fresh heartbeat, but from before the machine's last boot. */
export function reportsEarlierBoot({ node, talos }: MachineObservation): boolean {
  return (
    talos.known && node.known && node.value?.ready === true && !['', talos.value.bootId].includes(node.value.bootId)
  );
}

/**
 * Whether a replaced or reset node cannot register because its config has the revoked bootstrap token. An earlier
 * rotation whose record was lost may have revoked the token before this one starts.
 */
function cannotRegister(context: Context, machine: MachineObservation): boolean {
  const { observation } = context;
  const isLost = anyOf(
    joinTargets(observation).filter((target) => observation.store.lostTargets?.includes(target)),
    ({ hasSecret }) => hasSecret,
  );
  if (!isLost && observation.operation.status.joinRotation?.bootstrapTokenRevokedAt === undefined) return false;
  const { talos, node } = machine;
  if (!talos.known || !node.known || node.value?.bootId === talos.value.bootId) return false;
  return !anyOf(heldBy(context, machine, 'new'), ({ hasSecret }) => hasSecret);
}

/**
 * Whether an API server that has dropped the old CA refuses this node's kubelet, which has not. The kubelet can connect
 * again only after the node gets its next config.
 */
function isShutOut(context: Context, machine: MachineObservation): boolean {
  if (configStageOf(context.stage) !== 'Dropping' || !isKnown(machine)) return false;
  const { kubelet, standing } = machine.talos.value;
  const planes = controlPlanes(context).filter(isKnown);
  return context.targets
    .filter(({ name, restartsKubelet }) => restartsKubelet && kubelet.running && standing[name].stage === 'Issuing')
    .some(({ name }) => planes.some(({ talos }) => talos.value.standing[name].stage === 'Dropping'));
}
