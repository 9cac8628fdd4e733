import {
  CONTROL_PLANE_TARGETS,
  isRepair,
  type TalosOperation,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import type { MachineObservation, Observation, UnlistedMachine } from '../observation.ts';
import { pendingRetirements } from './retirements.ts';

type Operation = Pick<TalosOperation, 'spec' | 'status'>;

/** A Node object that has no machine of its own. */
export interface StrayNode extends Pick<MachineObservation, 'name' | 'role'> {
  readonly stray: 'no-address' | 'left-behind';
  /** The newer Node that has taken over this Node's address, and that address. */
  readonly successor?: { readonly name: string; readonly address: string };
}

/** A machine, or a Node object that has no machine. */
export type Node = Pick<MachineObservation, 'name' | 'role'> & Partial<Pick<StrayNode, 'stray'>>;

/**
 * How an operation treats a node. Gates, probes, log readers, the access list and repair all follow from this.
 *
 * - `member`: it gets every change, and everything waits for it.
 * - `unconcerned`: a worker that holds none of the secrets. It must be healthy only if it is reachable.
 * - `excluded`: nothing waits for it. A worker gets the changes while it is reachable.
 * - `retiring`: a lost control plane that is removed before anything else happens.
 * - `no-address`, `left-behind`: a stray Node. It blocks the operation until it is fixed, deleted or excluded.
 */
export type Participation = 'member' | 'unconcerned' | 'excluded' | 'retiring' | StrayNode['stray'];

/** How a node takes part in an operation. */
export function participationOf(operation: Operation, { name, role, stray }: Node): Participation {
  // Any Node without a machine may be excluded. If it is in fact a control plane, the etcd gate finds its member.
  const mayBeExcluded = role === 'worker' || stray !== undefined;
  if (mayBeExcluded && operation.spec.excludeNodes?.includes(name)) return 'excluded';
  if (role === 'worker') return concernsWorkers(operation) ? (stray ?? 'member') : 'unconcerned';
  return pendingRetirements(operation).some((each) => each.name === name) ? 'retiring' : (stray ?? 'member');
}

/** Whether workers hold any secret that the operation changes. */
export function concernsWorkers(operation: Operation): boolean {
  if (isRepair(operation.spec)) return true;
  return targetsOfOperation(operation).some((target) => !CONTROL_PLANE_TARGETS.includes(target));
}

/** Whether the user has excluded this node. */
export function isExcluded(operation: Operation, node: Node): boolean {
  return participationOf(operation, node) === 'excluded';
}

/** The operation without the exclusions that name a control plane, which have no effect. */
export function withValidExclusions(operation: TalosOperation, nodes: readonly Node[]): TalosOperation {
  const isValid = (name: string): boolean => nodes.every((node) => node.name !== name || isExcluded(operation, node));
  return { ...operation, spec: { ...operation.spec, excludeNodes: operation.spec.excludeNodes?.filter(isValid) } };
}

/** Whether the operation continues while this node is unreachable. */
export function isDispensable(operation: Operation, node: Node): boolean {
  const participation = participationOf(operation, node);
  return participation === 'excluded' || participation === 'unconcerned';
}

/**
 * The reachable machines that have no Node. All count as workers, because the etcd gate detects a control plane by its
 * etcd member.
 */
export function unlistedWorkers({ unlisted }: Pick<Observation, 'unlisted'>): (UnlistedMachine & Node)[] {
  const found = unlisted?.known ? unlisted.value.filter(({ answers }) => answers) : [];
  return found.map((each) => ({ ...each, role: 'worker' }));
}

type Listed = Pick<Observation, 'operation' | 'machines'>;

/** The workers that no gate waits for: those that are excluded, and unreachable ones that hold none of the targets. */
export function setAside({ operation, machines }: Listed): MachineObservation[] {
  return machines.filter((each) => (each.talos.known ? isExcluded : isDispensable)(operation, each));
}

/** The observation without the workers that the operation does not wait for. Steps and gates see only this. */
export function withoutSetAside<T extends Listed>(observation: T): T {
  const aside = setAside(observation);
  if (aside.length === 0) return observation;
  return { ...observation, machines: observation.machines.filter((each) => !aside.includes(each)) };
}
