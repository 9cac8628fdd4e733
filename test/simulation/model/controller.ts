import { isKnown, isLoaded, isProved, isWhole, runsEtcd, stagesBehind } from './gates.ts';
import type { Model } from './rules.ts';
import {
  CORDON,
  configOf,
  DOING,
  LATE,
  type Machine,
  machineAt,
  NOBODY,
  NOTE,
  POOL,
  poolOf,
  STAGE,
  type State,
  TOLD,
} from './state.ts';

/** An action that Ichor may choose in a model state. There are several if the choice depends on unmodelled details. */
export interface Decision {
  readonly doing: State['doing'];
  readonly target: number;
  /** Whether Ichor chose this action because a probe failed. */
  readonly isFault?: boolean;
}

/**
 * The actions that Ichor may choose next. Like the product's `decide`, it considers in order: a finished operation, a
 * call in flight, a reboot in progress, and the steps of the stage. Timers, such as the five minutes before a reboot is
 * retried or a settle time, may expire at any moment in the model.
 */
export function decisions(state: State, model: Model): readonly Decision[] {
  if (state.stage === STAGE.Done) return state.released ? [] : [decide(DOING.complete)];
  const noted = state.machines.findIndex(({ note }) => note !== NOTE.none);
  if (noted >= 0) return isQuiet(state, noted, model) ? [decide(DOING.forget, noted)] : [];
  if (state.marker !== NOBODY && model.rules.oneAtATime) return [...rebooting(state, model), ...rebooted(state)];
  // A drain that stalls, or that anything blocks, gives its node back. A block also ends a cordon that landed late.
  const held =
    state.draining === NOBODY ? state.machines.findIndex(({ cordon }) => cordon !== CORDON.open) : state.draining;
  return [...ofStage(state, model), ...(held < 0 ? [] : [{ ...decide(DOING.release, held), isFault: true }])];
}

/** A node that is up in a new boot may be released while its reboot is still pending, whatever the others do. */
function rebooted(state: State): readonly Decision[] {
  const machine = machineAt(state, state.marker);
  const isHeld = state.draining === state.marker || machine.cordon !== CORDON.open;
  return isHeld && !state.markerHere && isKnown(machine) ? [decide(DOING.release, state.marker)] : [];
}

function decide(doing: State['doing'], target: number = NOBODY): Decision {
  return { doing, target };
}

/**
 * Whether the node is reachable and its last call can no longer land: the deadline has passed, or the node rebooted.
 */
function isQuiet(state: State, index: number, { rules }: Model): boolean {
  const machine = machineAt(state, index);
  if (!rules.quiescence) return true;
  const isOver = machine.call === 0 || machine.note === NOTE.applyBefore || machine.note === NOTE.rebootBefore;
  return isKnown(machine) && isOver;
}

function rebooting(state: State, { rules }: Model): readonly Decision[] {
  const { marker } = state;
  const machine = machineAt(state, marker);
  if (!isKnown(machine)) return [];
  const hasFiles = isLoaded(state, { isBehindAsked: !rules.passNotWaitedFor });
  const isReady = hasFiles && isWhole(state);
  if (state.markerHere) return rules.retry && (isReady || !rules.gateBeforeRetry) ? [decide(DOING.retry, marker)] : [];
  if (stagesBehind(state, machine) > 0) return rules.rearm ? [decide(DOING.back, marker)] : [];
  // The reboot is finished when the cluster is healthy. Ignore nodes that are two stages behind, because they get their
  // config only afterwards.
  const isBack = hasFiles && isWhole(state, (each) => stagesBehind(state, each) > 1);
  return isBack || !rules.gateAfterReboot ? [decide(DOING.back, marker)] : [];
}

function ofStage(state: State, model: Model): readonly Decision[] {
  if (state.stage === STAGE.Pending) {
    if (state.stored || !model.rules.keysStoredFirst) return [decide(DOING.enter)];
    return isWhole(state) ? [decide(DOING.record)] : [];
  }
  if (state.stage === STAGE.Finalizing && !state.replaced) return [decide(DOING.replace)];
  const told = pass(state, model);
  if (told !== undefined) return told;
  if (state.stage !== STAGE.Issuing) return roll(state, model, () => true) ?? leave(state, model);
  return afterIssuing(state, model);
}

/**
 * Waits until the updated nodes are verified, then updates the first node that is behind. If the order depends on which
 * node signs kubelet certificates, any node may be next.
 */
function pass(state: State, { rules, shape }: Model): readonly Decision[] | undefined {
  if (!state.machines.every(isKnown)) return [];
  const behind = (machine: Machine): number => stagesBehind(state, machine);
  const isUnproved = state.machines.some((machine) => behind(machine) <= 0 && !isProved(machine));
  if (isUnproved && rules.proofBetweenMachines) return rules.stageProved ? [] : undefined;
  // A node that is two stages behind is unhealthy until it is updated, so it goes first. The others must be healthy.
  const left = state.machines.findIndex((machine) => behind(machine) > 1);
  const all = state.machines.flatMap((machine, at) => (behind(machine) > 0 ? [at] : []));
  if (all.length === 0) return undefined;
  const isAny = shape.signerLast && state.stage === STAGE.Dropping;
  const next = left >= 0 ? [left] : all.slice(0, isAny ? all.length : 1);
  const leftOut = left >= 0 ? (each: Machine) => behind(each) > 1 : undefined;
  return !rules.proofBetweenMachines || isWhole(state, leftOut) ? next.map((each) => decide(DOING.apply, each)) : [];
}

/**
 * A node that serves a certificate from the new CA needs no reboot in Issuing. If the probe fails, the node is
 * rebooted. A probe may fail even on a healthy cluster.
 */
function afterIssuing(state: State, model: Model): readonly Decision[] {
  const proved = roll(state, model, (index) => !runsEtcd(machineAt(state, index))) ?? leave(state, model);
  if (!model.shape.probeFails) return proved;
  const failed = state.machines.flatMap((_, index) => roll(state, model, (each) => each === index) ?? []);
  return [...proved, ...failed.map((decision) => ({ ...decision, isFault: true }))];
}

/** Reboots, one at a time, the nodes that have not rebooted since they received the config. */
function roll(state: State, model: Model, isMeant: (index: number) => boolean): readonly Decision[] | undefined {
  const { rules } = model;
  const config = configOf(state.stage);
  if ((config === 1 && !rules.rollAfterAccepting) || (config === 3 && !rules.rollAfterDropping)) return undefined;
  const among = [...state.machines.keys()].filter((index) => isMeant(index) && isKnown(machineAt(state, index)));
  const unnoted = among.find((index) => machineAt(state, index).told === TOLD.not);
  if (unnoted !== undefined) return [decide(DOING.remember, unnoted)];
  const waiting = among.filter((index) => needsReboot(state, index, model));
  const isHeld = state.draining !== NOBODY && !waiting.includes(state.draining);
  if (isHeld && rules.release) return [decide(DOING.release, state.draining)];
  // The first node is skipped if it is the etcd leader. Leadership is not modelled, so both choices are possible.
  const next = waiting.includes(state.draining) ? [state.draining] : waiting.slice(0, 2);
  if (next.length === 0) return undefined;
  const isFree = !rules.gateBeforeReboot || (isWhole(state) && isLoaded(state, { isBehindAsked: true }));
  return isFree ? next.flatMap((index) => prepare(state, index, model)) : [];
}

function needsReboot(state: State, index: number, { rules }: Model): boolean {
  const machine = machineAt(state, index);
  const isNewEtcd = !rules.bootIsEvidence && (machine.pool === POOL.none || machine.pool === poolOf(machine.took));
  return machine.told === TOLD.here && !isNewEtcd;
}

/** Cordons the node, records it in the status, drains it, transfers etcd leadership if needed, and reboots it. */
function prepare(state: State, index: number, { rules }: Model): readonly Decision[] {
  const { cordon } = machineAt(state, index);
  if (rules.cordon && cordon === CORDON.open) return [decide(DOING.cordon, index)];
  if (state.draining !== index) return [decide(DOING.choose, index)];
  if (rules.cordon && rules.drain && cordon !== CORDON.drained) return [decide(DOING.drain, index)];
  // etcd leadership is not modelled, so this node may or may not be the leader.
  const handsOver = state.forfeited === index ? [] : [decide(DOING.forfeit, index)];
  return [...handsOver, decide(DOING.reboot, index)];
}

/** The successor of each stage, in stage order. */
const NEXT = [
  STAGE.Accepting,
  STAGE.Issuing,
  STAGE.Issuing,
  STAGE.Dropping,
  STAGE.Finalizing,
  STAGE.Done,
  STAGE.Done,
] as const;

/** The stage that follows. */
export function nextStage(stage: State['stage'], { shape }: Model): State['stage'] {
  return stage === STAGE.Accepting && shape.handOff ? STAGE.AwaitingCredentials : NEXT[stage];
}

function leave(state: State, { rules }: Model): readonly Decision[] {
  if (rules.stageProved && !isWhole(state)) return [];
  const leftover = state.machines.findIndex(({ cordon }) => cordon !== CORDON.open);
  if (state.stage === STAGE.Finalizing && leftover >= 0 && rules.uncordon) return [decide(DOING.leftover, leftover)];
  // Do not leave Finalizing while a delayed cordon request is in flight. In reality it has always arrived by then,
  // because a reboot and the later stages take longer than its delay.
  const isOver = state.stage !== STAGE.Finalizing || state.machines.every(({ late }) => late !== LATE.cordon);
  return isOver ? [decide(DOING.enter)] : [];
}
