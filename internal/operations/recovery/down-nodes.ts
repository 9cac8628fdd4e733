import { isRepair, type Remedy, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { isDispensable } from '../../rotation/membership/participation.ts';
import { pendingRetirements } from '../../rotation/membership/retirements.ts';
import { someNames } from '../../rotation/names.ts';
import { hasCause } from '../../rotation/report-text.ts';
import { hasLasted, timeoutText } from '../../rotation/timeouts.ts';

/** A node, and whether it failed to answer when it was read. */
export interface NodeReach {
  readonly name: string;
  readonly role: string;
  readonly unreachable: boolean;
  readonly timedOut?: boolean | undefined;
}

/** How long an apply, which can restart the Talos API, or the end of a reboot explains that a node did not answer. */
const RESTART_MS = 60_000;

/**
 * The advice to power on the nodes that a started operation needs, and that did not answer at `readAt`. The operation
 * itself says so only once it blocks, and never while it waits for a person.
 */
export function powerOnFor(operation: TalosOperation, nodes: readonly NodeReach[], readAt: number): Remedy | undefined {
  const { spec, status } = operation;
  if (isRepair(spec) || status.stage === 'Pending' || status.stage === 'Done') return undefined;
  const { etcdRebooting, etcdRestarted, etcdRebootEndedAt } = status.caRotation;
  const applied = [...status.caRotation.applied, ...(status.keyRotation?.applied ?? [])];
  const isRecent = (time: string | undefined): boolean => readAt - Date.parse(time ?? '') < RESTART_MS;
  // While the only control plane reboots, the nodes are known by address, and none can be read through it.
  const isRestarting = (name: string): boolean =>
    name === etcdRebooting ||
    (name === etcdRestarted.at(-1) && isRecent(etcdRebootEndedAt)) ||
    (etcdRebooting !== undefined && nodes.filter(isPlane).every(({ unreachable }) => unreachable)) ||
    applied.some(({ machine, appliedAt }) => machine === name && isRecent(appliedAt));
  const isOverdue = (name: string): boolean => hasCause(status) && status.subject?.node === name;
  const down = nodes
    .filter(({ name, unreachable }) => unreachable && !pendingRetirements(operation).some((each) => each.name === name))
    .filter(({ name, role }) =>
      isPlane({ role })
        ? isOverdue(name) || !isRestarting(name)
        : isOverdue(name) && !isDispensable(operation, { name, role: 'worker' }),
    )
    .map(({ name }) => name);
  return down.length === 0 ? undefined : withLoss(powerOn(down, nodes), nodes, operation, readAt);
}

/** The advice to power on these nodes. */
export function powerOn(down: readonly string[], nodes: readonly NodeReach[]): Remedy {
  const names = someNames(down);
  const start = haveTimedOut(nodes.filter(({ name }) => down.includes(name)))
    ? `${timeoutText(names)} power on`
    : 'Power on';
  const description = `${start} ${names}, which the operation needs to continue.`;
  return { action: 'power-on', node: down[0], description };
}

/** Whether there are such nodes, and each failed with a timeout. */
function haveTimedOut(nodes: readonly NodeReach[]): boolean {
  return nodes.length > 0 && nodes.every(({ timedOut }) => timedOut);
}

/**
 * Adds to the advice to power a node on, during an operation, what to do if it is gone. Other advice stays as it is.
 * After a timeout, and before it advises a restore, it waits for the failure to last.
 */
export function withLoss<Advice extends Remedy>(
  advice: Advice,
  nodes: readonly NodeReach[],
  { status }: TalosOperation,
  now: number,
): Advice {
  const node = nodes.find(({ name }) => name === advice.node);
  if (advice.action !== 'power-on' || node === undefined) return advice;
  const planes = nodes.filter(isPlane);
  const needsRestore = isPlane(node) && planes.filter(({ unreachable }) => !unreachable).length <= planes.length / 2;
  const isOnlyTimeout = haveTimedOut([node]);
  if ((needsRestore || isOnlyTimeout) && !hasLasted(status, now, isOnlyTimeout)) return advice;
  return { ...advice, description: `${advice.description} ${needsRestore ? RESTORE : removalText(node)}` };
}

const RESTORE =
  'If most control planes are gone for good, recover etcd from a snapshot, as docs/guides/disaster-recovery.md describes.';

function removalText(node: NodeReach): string {
  const { name } = node;
  return isPlane(node)
    ? `If ${name} is gone for good, remove its etcd member and its Node with ichor operation retire-node --node ${name}, adding --replace to wait for a new control plane.`
    : `If ${name} is gone for good, run kubectl delete node ${name}.`;
}

function isPlane({ role }: Pick<NodeReach, 'role'>): boolean {
  return role === 'controlplane';
}
