import type { Settings } from '../context.ts';
import { type Act, type Decision, machinesOf, updateStatus } from '../decision.ts';
import type { MachineObservation, Observation } from '../observation.ts';
import { isApproved } from './approvals.ts';
import { leftOutNote } from './exclusions.ts';
import { concernsWorkers, isExcluded, unlistedWorkers } from './participation.ts';
import { vanishedWorkers } from './vanished.ts';

/** Chooses an operation's next step, ignoring the workers that it does not wait for, such as excluded ones. */
type Decide = (observation: Observation) => Decision;

/**
 * Chooses the next step, and updates excluded workers where possible. For each excluded worker that may receive
 * secrets, it works out what the operation would do if that worker were not excluded. Ichor applies a change to such a
 * worker and waits briefly for it, but the worker never delays the operation otherwise. Before a stage ends, the status
 * records the workers that are behind.
 */
export function withExcludedWorkers(observation: Observation, settings: Settings, decide: Decide): Decision {
  const { operation, machines, strayNodes = [] } = observation;
  const decision = decide(observation);
  const excluded = machines.filter((machine) => isExcluded(operation, machine));
  const recorded = operation.status.caRotation.leftOutNodes ?? [];
  // Also report excluded Nodes without an address and machines without a Node. Ichor cannot update them, but they may
  // hold the secrets.
  const others = [...strayNodes.filter(({ stray }) => stray === 'no-address'), ...unlistedWorkers(observation)];
  const skipped = others.filter((each) => isExcluded(operation, each));
  if (excluded.length + skipped.length + recorded.length === 0 || !concernsWorkers(operation)) return decision;

  const leftOut = [...new Set([...skipped.map(({ name }) => name), ...vanishedWorkers(observation)])];
  for (const worker of excluded) {
    const own = stepIfIncluded(observation, worker, decide);
    if (own === undefined) {
      leftOut.push(worker.name);
      continue;
    }
    if (isWorthTaking(own, worker, { observation, settings })) return own;
    // Perform a status update if the other nodes have finished the stage, because it can only be about this worker.
    if (own.kind === 'act' && own.effect.kind === 'update-status' && endsStage(decision)) return own;
    if (!worker.talos.known || !endsStage(own)) leftOut.push(worker.name);
  }
  if (!endsStage(decision)) return namingAway(decision, observation, excluded);
  if (leftOut.join() !== recorded.join()) return record(leftOut);
  const note = decision.effect.stage === 'Done' ? leftOutNote(operation) : undefined;
  return note === undefined ? decision : { ...decision, message: `${note}. On the other nodes: ${decision.message}` };
}

/**
 * Adds the unreachable excluded and the vanished workers to the last message of an abort. It can neither roll back a
 * worker that is unreachable, nor give it the join secrets that stay replaced.
 */
function namingAway(decision: Decision, observation: Observation, excluded: readonly MachineObservation[]): Decision {
  const { operation, join } = observation;
  const away = [
    ...excluded.filter(({ talos }) => !talos.known).map(({ name }) => name),
    ...vanishedWorkers(observation),
  ];
  if (decision.kind !== 'act' || decision.effect.kind !== 'abandon' || away.length === 0) return decision;
  const isReplaced = operation.status.joinRotation?.secrets.some((each) => join?.bundle[each.name] === each.new);
  const note = isReplaced ? leftOutNote(operation, away) : `${away.join(', ')} could not be checked`;
  return { ...decision, message: `${decision.message}; ${note}` };
}

function including(observation: Observation, { name }: MachineObservation): Observation {
  const { operation } = observation;
  const excludeNodes = operation.spec.excludeNodes?.filter((each) => each !== name);
  return { ...observation, operation: { ...operation, spec: { ...operation.spec, excludeNodes } } };
}

/**
 * The next step if this worker were not excluded, even if it is unreachable: it may be restarting after Ichor's last
 * change. There is none if the worker would be drained or evacuated, because that takes waits.
 */
function stepIfIncluded(observation: Observation, worker: MachineObservation, decide: Decide): Decision | undefined {
  if (!isApproved(observation, worker)) return undefined;
  const step = decide(including(observation, worker));
  const begins = step.kind === 'act' ? step.mark?.etcdDraining : undefined;
  return (begins ?? observation.operation.status.caRotation.etcdDraining) === worker.name ? undefined : step;
}

function isWorthTaking(
  decision: Decision,
  { name }: MachineObservation,
  { observation, settings }: { readonly observation: Observation; readonly settings: Settings },
): boolean {
  const { reason, caRotation } = observation.operation.status;
  // Act on this worker unless the last call failed. The other nodes then go first, so that a worker that refuses every
  // config cannot stop them.
  if (decision.kind === 'act') return machinesOf(decision.effect).includes(name) && reason !== 'CallFailed';
  const changedAt = [
    caRotation.applied.find(({ machine }) => machine === name)?.appliedAt,
    caRotation.apidRestarts?.find(({ machine }) => machine === name)?.requestedAt,
  ];
  const isRecent = (time: string | undefined): boolean => observation.now - Date.parse(time ?? '') < settings.graceMs;
  return decision.kind === 'wait' && changedAt.some(isRecent);
}

function endsStage(decision: Decision): decision is Act & { effect: { kind: 'enter-stage' } } {
  return decision.kind === 'act' && decision.effect.kind === 'enter-stage';
}

function record(names: readonly string[]): Decision {
  if (names.length === 0)
    return updateStatus('NodesLeftOut', 'no node is left out any more', { leftOutNodes: undefined });
  return updateStatus('NodesLeftOut', `going on without ${names.join(', ')}`, { leftOutNodes: [...names] });
}
