import { isCaTarget, TALOS_API_TARGETS, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { someNames } from '../names.ts';
import type { MachineObservation, Observation } from '../observation.ts';
import { concernsWorkers, setAside, unlistedWorkers } from './participation.ts';

type Operation = Pick<TalosOperation, 'spec' | 'status'>;

/** Whether a node is healthy and on the new CAs alone. Only then is an excluded one probed with the old credentials. */
export function hasDroppedOldCas({ talos, node }: MachineObservation): boolean {
  if (!talos.known || !node.known || node.value?.ready !== true) return false;
  const stages = Object.values(talos.value.standing).map(({ stage }) => stage);
  return stages.includes('Dropping') && !stages.includes('Issuing');
}

/** A node that `excludeNodes` may name. A Node object without a machine never has the control plane role here. */
export interface NamedNode {
  readonly name: string;
  readonly role?: string | undefined;
  readonly address?: string | undefined;
}

/** Every observed Node and machine that a name in `excludeNodes` could refer to. */
export function excludable(observation: Observation): NamedNode[] {
  const others = [...(observation.strayNodes ?? []), ...unlistedWorkers(observation)];
  return [...others.map(({ name }) => ({ name })), ...observation.machines];
}

/**
 * Why excluding one of these names would have no effect. `listed` says that `nodes` is complete. If it is not, an
 * unknown name is accepted, unless it is a node's address.
 */
export function invalidExclusion(
  operation: Operation,
  names: readonly string[],
  nodes: readonly NamedNode[],
  listed: boolean,
): Blocker | undefined {
  const reason = 'InvalidExclusion';
  for (const name of names) {
    const node = nodes.find((each) => each.name === name);
    if (node?.role === 'controlplane')
      return { reason, message: `${name} is a control plane, and only workers can be excluded`, machines: [name] };
    if (node !== undefined || !concernsWorkers(operation)) continue;
    const meant = nodes.find(({ address }) => address === name)?.name;
    if (listed || meant !== undefined) {
      const hint = meant === undefined ? '' : `; that is the address of ${meant}`;
      return { reason, message: `cannot exclude ${name}: the cluster has no such Node${hint}` };
    }
  }
  return undefined;
}

/**
 * Checks the names in `excludeNodes`. After the start, an excluded Node may have been deleted, so the only error is
 * then an address given in place of a name.
 */
export function wrongExclusion({ observation, stage, setAside: aside = [] }: Context): Blocker | undefined {
  const { operation, machinesIncomplete } = observation;
  const nodes = [...aside, ...excludable(observation)];
  const names = operation.spec.excludeNodes ?? [];
  if (machinesIncomplete !== undefined) return undefined;
  if (stage === 'Pending') return invalidExclusion(operation, names, nodes, true);
  const unknown = names.filter((name) => !nodes.some((each) => each.name === name));
  return invalidExclusion(operation, unknown, nodes, false);
}

function cutsOffTalosApi(operation: Operation): boolean {
  return targetsOfOperation(operation).some((target) => TALOS_API_TARGETS.includes(target));
}

export const RESET_WORKER = 'reset it at its console and apply a worker config generated from the current secrets.yaml';

/** How to bring back a worker that has missed these operations. */
function recoverySteps(missed: readonly Operation[], names: readonly string[]): string {
  const leaked = missed.filter(({ spec }) => spec.rotation?.compromised).flatMap((each) => targetsOfOperation(each));
  const repair = `ichor config apply${leaked.length > 0 ? ` --approve-node ${names.length === 1 ? names[0] : 'NAME'}` : ''}`;
  // If the Talos CA leaked, the worker must be reset: anyone with that CA's key could pose as the worker.
  if (leaked.some((target) => isCaTarget(target) && TALOS_API_TARGETS.includes(target))) return RESET_WORKER;
  if (!missed.some(cutsOffTalosApi)) return `start it and run ${repair}`;
  return `if its Talos API still answers, run ${repair}. After a boot it has none, so ${RESET_WORKER}`;
}

/** What to do about the workers that an operation has left out; `undefined` if there are none. */
export function leftOutNote(
  operation: Operation,
  names = operation.status.caRotation.leftOutNodes ?? [],
  missedEarlier: readonly Operation[] = [],
): string | undefined {
  if (names.length === 0) return undefined;
  const steps = recoverySteps([...missedEarlier, operation], names);
  return `${someNames(names, 20)} ${names.length === 1 ? 'was' : 'were'} left out and may still have the old secrets. To bring such a node back: ${steps}`;
}

/** The warning for a user who changes the exclusions of a running operation, and so sees no plan. */
export function newExclusionWarning(operation: Operation, given: readonly string[] | undefined): string | undefined {
  return given !== undefined && concernsWorkers(operation)
    ? `warning: ${exclusionWarning(operation, given)}`
    : undefined;
}

function exclusionWarning(operation: Operation, names: readonly string[]): string {
  const loss = cutsOffTalosApi(operation) ? 'boots without a Talos API' : 'keeps the old secrets';
  const update = operation.spec.rotation?.compromised
    ? 'sends it no new secret while it has a leaked one, until you approve it'
    : 'updates it only if it is reachable during the rotation';
  return `Excluded: ${someNames(names, 20)}. Ichor does not wait for such a node, and ${update}. One that misses the rotation ${loss}. To bring it back: ${recoverySteps([operation], names)}.`;
}

/** The plan's warnings about the workers that the operation will not wait for. */
export function setAsideWarnings(observation: Pick<Observation, 'operation' | 'machines'>): string[] {
  const names = setAside(observation).map(({ name }) => name);
  if (names.length === 0) return [];
  if (concernsWorkers(observation.operation)) return [exclusionWarning(observation.operation, names)];
  return [`Going ahead without ${someNames(names, 20)}: workers hold none of these secrets, so they need not be up.`];
}
