import { JOIN_TARGETS, type JoinTarget } from '../../../api/v1alpha1/index.ts';
import { type Context, controlPlanes, isKnown, type KnownMachine } from '../context.ts';
import type { Blocker } from '../decision.ts';
import type { MachineObservation, Observation } from '../observation.ts';
import type { BootChange } from '../track.ts';
import { heldBy, joinTargets, nodeJoin, noteReturned, recordOf } from './state.ts';
import { type Delivery, deliveryTo, JOIN_DESCRIPTORS } from './targets.ts';

type Observed = { readonly observation: Pick<Observation, 'machines' | 'operation'> };

/** After this many boots without the staged value, more reboots would not help. */
const MOST_BOOTS = 3;

/**
 * The operation's join secrets that reach the nodes by this delivery method. If one node needs a reboot or a trial for
 * a secret, all nodes get it that way. Otherwise, in a cluster of mixed versions, a worker would wait for a trustd that
 * gets its token much later.
 */
export function delivered({ observation }: Observed, delivery: Delivery): JoinTarget[] {
  const special = specialDeliveries(observation.machines);
  return joinTargets(observation).filter((target) => (special[target] ?? 'apply') === delivery);
}

/** Caches the delivery methods for each observation, because they are looked up once per node. */
const known = new WeakMap<readonly MachineObservation[], Partial<Record<JoinTarget, Delivery>>>();

function specialDeliveries(machines: readonly MachineObservation[]): Partial<Record<JoinTarget, Delivery>> {
  const found = known.get(machines) ?? {};
  if (known.has(machines)) return found;
  for (const node of machines.filter(isKnown)) {
    const join = nodeJoin(node);
    for (const target of JOIN_TARGETS) {
      const delivery = join?.config[target] && deliveryTo(target, node, join);
      if (delivery) found[target] = delivery;
    }
  }
  known.set(machines, found);
  return found;
}

/**
 * The join secrets that a node still has to get by this delivery method. Before the rotation record is written, every
 * target that the node has is due.
 */
export function dueOn(
  context: Pick<Context, 'observation'>,
  node: MachineObservation,
  delivery: Delivery,
): JoinTarget[] {
  const old = recordOf(context) && heldBy(context, node, 'old');
  return delivered(context, delivery).filter((target) => old?.includes(target) ?? nodeJoin(node)?.config[target]);
}

/**
 * The join secrets that a node gets with its next reboot. A worker that boots without a trustd that accepts its token
 * has no Talos API, so the workers wait for the first control plane.
 */
export function bootChange(context: Context, node: KnownMachine): BootChange | undefined {
  const targets = dueOn(context, node, 'reboot');
  if (targets.length === 0) return undefined;
  if (node.role === 'worker' && !controlPlanes(context).some((plane) => hasLoaded(context, plane, targets)))
    return undefined;
  const { bootId } = node.talos.value;
  const { staged } = context.observation.operation.status.joinRotation ?? {};
  const earlier = staged?.machine === node.name ? staged.bootIDs.filter((each) => each !== bootId) : [];
  const what = `the new ${targets.join(', ')}`;
  return {
    part: { join: targets },
    what,
    blocker: earlier.length >= MOST_BOOTS ? lostOnBoot(node, what) : undefined,
    mark: {
      staged: { machine: node.name, bootIDs: [...earlier, bootId] },
      ...noteReturned(context, acceptedBy(node, targets)),
    },
  };
}

/** The old join secrets that a node still accepts from other nodes. Only control planes run trustd. */
export function acceptedBy({ role }: MachineObservation, old: readonly JoinTarget[]): JoinTarget[] {
  return old.filter((target) => role === 'controlplane' && JOIN_DESCRIPTORS[target].pairsWithTrustd);
}

function hasLoaded(context: Context, node: MachineObservation, targets: readonly JoinTarget[]): boolean {
  return targets.every((target) => nodeJoin(node)?.loaded[target] === recordOf(context)?.new[target]);
}

function lostOnBoot({ name }: KnownMachine, what: string): Blocker {
  return {
    reason: 'StateUnhealthy',
    message: `${name} booted ${MOST_BOOTS} times without ${what} that Ichor staged. Free its STATE partition, then apply the value from joinrotation.yaml with talosctl`,
    subject: { node: name },
  };
}
