import { type CaStage, isAtLeast, tracksOf } from '../../api/v1alpha1/index.ts';
import { DEFAULT_DURATIONS, type Durations } from './ca/plan-durations.ts';
import { certainReboots, orderOf, plannedStages, restartsApiServer } from './ca/plan-order.ts';
import { waitsOf } from './ca/plan-settles.ts';
import { type Context, controlPlanes, isKnown } from './context.ts';
import { joinPlan } from './join/plan.ts';
import { joinTrack } from './join/track.ts';
import { RESTART_MS } from './keys/plan.ts';
import type { MachineObservation } from './observation.ts';
import { appliedTo } from './proof.ts';
import { bootChangeFor, isPending } from './track.ts';

// The estimate of a rotation's time. The plan asks it before the start, and the progress display after every step.

/**
 * The steps that take time: an apply to a control plane that restarts nothing, one that restarts its pods for a CA, one
 * that restarts kube-apiserver only for a key or a token, an apply to a batch of workers, and a reboot.
 */
export const STEPS = ['apply', 'caRestart', 'keyRestart', 'workerBatch', 'reboot'] as const;

/** A number for each kind of step. */
export type PerStep = Readonly<Record<(typeof STEPS)[number], number>>;

/** The steps and the waits of one part of a rotation. */
export interface Work extends Partial<PerStep> {
  readonly settleMs?: number;
  /** How many reboots happen while that wait runs. */
  readonly overlappedReboots?: number;
}

/** What one step of each kind takes, in ms. A reboot includes its drain. */
export function costsOf(durations: Durations = DEFAULT_DURATIONS): PerStep {
  return {
    apply: durations.applyMs,
    caRestart: durations.apiServerRestartMs,
    keyRestart: RESTART_MS,
    workerBatch: durations.workerMs,
    reboot: durations.rebootMs,
  };
}

/** How many steps of one kind the work has. */
export function countOf(work: readonly Work[], step: keyof PerStep): number {
  return work.reduce((sum, each) => sum + (each[step] ?? 0), 0);
}

/** The time for the work, in ms. */
export function timeOf(work: readonly Work[], costs: PerStep): number {
  const steps = STEPS.map((step) => countOf(work, step) * costs[step]);
  const waits = work.map(({ settleMs = 0, overlappedReboots = 0 }) => settleMs - overlappedReboots * costs.reboot);
  return [...steps, ...waits].reduce((sum, ms) => sum + Math.max(0, ms), 0);
}

/** The work for the CAs in one stage. If `isUnderWay`, the steps that are done are left out. */
export function workOf(context: Context, stage: CaStage, isUnderWay = false): Work {
  const isOpen = (machine: MachineObservation): boolean => !isUnderWay || awaitsConfig(context, machine);
  const { toldFirst, told } = orderOf(context, stage, isOpen);
  const planes = told.length === 0 ? [] : controlPlanes(context).filter(isOpen);
  const caRestart = planes.filter((machine) => restartsApiServer(context, machine, stage)).length;
  const rebooted = isUnderWay ? context.status.etcdRestarted : [];
  // The waits of Accepting and Finalizing start before the control planes reboot, and run meanwhile.
  const overlapped = stage === 'Finalizing' ? 'Dropping' : stage === 'Accepting' ? stage : 'Pending';
  return {
    apply: planes.length - caRestart,
    caRestart,
    workerBatch: (toldFirst?.machines.length ?? 0) + told.length - planes.length,
    reboot: certainReboots(context, stage).filter((name) => !rebooted.includes(name)).length,
    settleMs: waitsOf(context, stage).reduce((sum, { ms }) => sum + ms, 0),
    overlappedReboots: certainReboots(context, overlapped).length,
  };
}

/**
 * The work that an operation has left, without the hand-off and the waits for pods and tokens. `keyRestarts` is how
 * many restarts of kube-apiserver its keys still need.
 */
export function workLeft(context: Context, keyRestarts = 0): Work[] {
  const forCas = plannedStages(context)
    .filter((stage) => isAtLeast(stage, context.stage) && stage !== 'AwaitingCredentials')
    .map((stage) => workOf(context, stage, stage === context.stage));
  const { keyRestart = 0, ...forJoin } = joinWorkLeft(context);
  // CAs, keys and join secrets change in the same applies, so take the largest restart count instead of the sum.
  const restarts = Math.max(0, Math.max(keyRestarts, keyRestart) - countOf(forCas, 'caRestart'));
  return [...forCas, { ...forJoin, keyRestart: restarts }];
}

function joinWorkLeft(context: Context): Work {
  const { observation, stage } = context;
  if (!tracksOf(observation.operation.spec).includes('join') || !isAtLeast('Accepting', stage)) return {};
  const { reboots, trialMs } = joinPlan(context);
  const planes = joinTrack.restartsApiServer(context) ? controlPlanes(context) : [];
  if (stage === 'Pending') return { keyRestart: planes.length, reboot: reboots, settleMs: trialMs };
  const shared = certainReboots(context, stage);
  const due = observation.machines.filter(isKnown).filter((machine) => bootChangeFor(context, machine));
  return {
    keyRestart: planes.filter((machine) => awaitsConfig(context, machine)).length,
    reboot: due.filter(({ name }) => !shared.includes(name)).length,
    settleMs: trialMs,
  };
}

function awaitsConfig(context: Context, machine: MachineObservation): boolean {
  return isKnown(machine) ? isPending(context, machine) : appliedTo(context, machine) === undefined;
}
