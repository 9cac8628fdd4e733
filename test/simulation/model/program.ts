import { decisions, nextStage } from './controller.ts';
import { landed, requested } from './landing.ts';
import type { Model } from './rules.ts';
import {
  CORDON,
  configOf,
  DOING,
  IDLE,
  LATE,
  type Machine,
  machineAt,
  NOBODY,
  NOTE,
  PHASE,
  REBOOT,
  STEP,
  type State,
  TOLD,
  withMachine,
} from './state.ts';
import { lessCalls, type Step } from './step.ts';

/** The name of each modelled action in the product's audit log. Actions that are not listed only write the status. */
const EFFECTS: Readonly<Partial<Record<State['doing'], string>>> = {
  [DOING.apply]: 'apply-config',
  [DOING.cordon]: 'cordon',
  [DOING.drain]: 'drain',
  [DOING.forfeit]: 'forfeit-leadership',
  [DOING.reboot]: 'reboot',
  [DOING.retry]: 'reboot',
  [DOING.back]: 'uncordon',
  [DOING.release]: 'uncordon',
  [DOING.leftover]: 'uncordon',
  [DOING.enter]: 'enter-stage',
  [DOING.record]: 'write-record',
  [DOING.replace]: 'replace-bundle',
  [DOING.complete]: 'complete',
};

/**
 * Ichor's possible next steps, including their failures: choose an action, record it in the status, perform it, and
 * record the result.
 */
export function programSteps(state: State, model: Model): Step[] {
  if (state.doing === DOING.nothing) return looks(state, model);
  const dies = outcome(state, 'dies', { ...state, ...IDLE }, true);
  const marked = state.step === STEP.decided ? mark(state, model) : undefined;
  if (marked !== undefined) return [outcome(state, 'marked', marked), dies];
  if (state.step === STEP.decided || state.step === STEP.marked) return [...acts(state, model), dies];
  const written = after(state, model);
  return [outcome(state, 'written', written), ...keepsNote(state, written), dies];
}

/** A refused reboot stays noted if the stop of the API server before it got no answer. */
function keepsNote(state: State, written: State): Step[] {
  if (state.doing !== DOING.reboot || state.step !== STEP.refused) return [];
  const { note } = machineAt(state, state.target);
  return [outcome(state, 'written, and still noted', withMachine(written, state.target, { note }), true)];
}

function looks(state: State, model: Model): Step[] {
  return decisions(state, model)
    .filter(({ isFault }) => isFault !== true || state.calls > 0)
    .map(({ doing, target, isFault = false }) => {
      const decided = { act: nameOf(doing), what: isFault ? 'decided, because a probe or a drain failed' : 'decided' };
      // An eviction changes no state here: the pods leave in a separate step, and Ichor repeats the eviction until
      // then.
      if (doing === DOING.drain) return { ...decided, machine: target, isFault, effect: EFFECTS[doing], to: state };
      const to: State = { ...state, doing, target, step: STEP.decided, sameBoot: target !== NOBODY };
      return { ...decided, machine: target, isFault, to: isFault ? lessCalls(to) : to };
    });
}

const NAMES = new Map<number, string>(Object.entries(DOING).map(([name, doing]) => [doing, name]));

/** The name of one of Ichor's actions in {@link DOING}. */
function nameOf(doing: number): string {
  return NAMES.get(doing) ?? `${doing}`;
}

/**
 * The state after Ichor records its next action in the status, so that this survives a crash. Undefined if the action
 * needs no such write.
 */
function mark(state: State, { rules }: Model): State | undefined {
  const { target, sameBoot } = state;
  const marked: State = { ...state, step: STEP.marked };
  const noted = (note: Machine['note'], change: Partial<Machine> = {}): State =>
    withMachine(marked, target, rules.noteFirst ? { ...change, note } : change);
  const idle: State = { ...state, ...IDLE };
  const told = sameBoot ? TOLD.here : TOLD.before;
  switch (state.doing) {
    case DOING.apply:
      return noted(sameBoot ? NOTE.applyHere : NOTE.applyBefore, { told });
    case DOING.reboot: {
      const gate = rules.markerFirst ? { marker: target, markerHere: sameBoot } : {};
      return { ...noted(sameBoot ? NOTE.rebootHere : NOTE.rebootBefore), ...gate };
    }
    case DOING.retry:
      return noted(sameBoot ? NOTE.rebootHere : NOTE.rebootBefore);
    case DOING.cordon:
      return { ...marked, draining: target };
    case DOING.forfeit:
      return { ...marked, forfeited: target };
    case DOING.choose:
      return { ...idle, draining: target };
    case DOING.forget:
      return withMachine(idle, target, { note: NOTE.none });
    case DOING.remember:
      return withMachine(idle, target, { told });
    default:
      return undefined;
  }
}

/**
 * The steps that perform Ichor's chosen action: a call to a node, a request to Kubernetes or a change to the store.
 * Some actions need none of these, and only write the status afterwards.
 */
function acts(state: State, model: Model): Step[] {
  const { doing, target, stage } = state;
  switch (doing) {
    case DOING.apply:
      return call(state, model, configOf(stage));
    case DOING.reboot:
    case DOING.retry:
      return call(state, model, REBOOT);
    case DOING.cordon:
      return request(state, LATE.cordon);
    case DOING.back:
    case DOING.release:
    case DOING.leftover: {
      const isOurs = machineAt(state, target).cordon !== CORDON.open && model.rules.uncordon;
      return isOurs ? request(state, LATE.uncordon) : [outcome(state, 'not needed', replied(state))];
    }
    case DOING.forfeit:
      return [sent(state, { ...state, ...IDLE })];
    case DOING.record:
      return stored(state, { stored: true });
    case DOING.replace:
      return stored(state, { replaced: true });
    case DOING.complete:
      return stored(state, { stored: false, step: STEP.replied });
    default:
      return [sent(state, replied(state))];
  }
}

function replied(state: State): State {
  return { ...state, step: STEP.replied };
}

function outcome({ doing, target }: State, what: string, to: State, isFault = false): Step {
  return { act: nameOf(doing), what, machine: target, isFault, to };
}

function sent(state: State, to: State, how?: string): Step {
  const what = how === undefined ? 'sent' : `sent, but ${how}`;
  return { ...outcome(state, what, to, how !== undefined), effect: EFFECTS[state.doing] };
}

/**
 * The outcomes of a call to a node. `lost` also covers a crash just after the call, and `dropped` a crash just before
 * it. `late` also covers a takeover with the call in flight, which may land until its deadline.
 */
function call(state: State, { rules }: Model, what: number): Step[] {
  const { target } = state;
  const { phase } = machineAt(state, target);
  const refused: State = { ...state, step: STEP.refused };
  // A node that is shutting down accepts no config.
  const isDeaf = phase === PHASE.down || (phase === PHASE.stopping && what !== REBOOT);
  if (isDeaf || (rules.bootCheckedAtCall && !state.sameBoot)) {
    return [{ ...sent(state, refused, 'it is refused'), isFault: false }];
  }
  const done = landed(state, target, what);
  if (state.calls === 0) return [sent(state, replied(done))];
  return [
    sent(state, replied(done)),
    sent(state, lessCalls(refused), 'it is refused'),
    sent(state, { ...lessCalls(done), ...IDLE }, 'its reply is lost'),
    sent(state, { ...lessCalls(state), ...IDLE }, 'it is dropped'),
    sent(state, { ...withMachine(lessCalls(state), target, { call: what }), ...IDLE }, 'it is late'),
  ];
}

/** The outcomes of a request to Kubernetes. The next reconcile observes which one occurred. */
function request(state: State, what: Machine['late']): Step[] {
  const { target } = state;
  const done = requested(state, target, what);
  if (state.calls === 0) return [sent(state, replied(done))];
  return [
    sent(state, replied(done)),
    sent(state, { ...lessCalls(done), ...IDLE }, 'its reply is lost'),
    sent(state, { ...lessCalls(state), ...IDLE }, 'it is dropped'),
    sent(state, { ...withMachine(lessCalls(state), target, { late: what }), ...IDLE }, 'it is late'),
  ];
}

/** The outcomes of a write to the record or the bundle, which either succeeds completely or changes nothing. */
function stored(state: State, change: Partial<State>): Step[] {
  if (state.step === STEP.decided) return [sent(state, { ...state, step: STEP.marked })];
  const idle: State = { ...state, ...IDLE };
  const done = change.step === undefined ? idle : state;
  return [outcome(state, 'stored', { ...done, ...change }), outcome(state, 'not stored', idle, true)];
}

/** The state after Ichor writes an action's result to the status. That write is lost if Ichor crashes first. */
function after(state: State, model: Model): State {
  const { target, doing, step } = state;
  const idle: State = { ...state, ...IDLE };
  const gone = { marker: NOBODY, markerHere: false } as const;
  const letGo = { draining: NOBODY, forfeited: NOBODY } as const;
  switch (doing) {
    case DOING.apply:
      return withMachine(idle, target, { note: NOTE.none });
    case DOING.reboot:
    case DOING.retry: {
      const unnoted = withMachine(idle, target, { note: NOTE.none });
      // Only the refusal of a first reboot request clears the pending reboot. If a repeated request is refused, the
      // node may still have accepted the first.
      const isOver = doing === DOING.reboot || !model.rules.repetitionKeepsMarker;
      if (step === STEP.refused) return isOver ? { ...unnoted, ...gone } : unnoted;
      return model.rules.markerFirst ? unnoted : { ...unnoted, marker: target, markerHere: state.sameBoot };
    }
    case DOING.back:
      return { ...idle, ...gone, ...letGo };
    case DOING.release:
      return { ...idle, ...letGo };
    case DOING.complete:
      return { ...idle, released: true };
    case DOING.enter:
      return entered(idle, nextStage(state.stage, model));
    default:
      return idle;
  }
}

/** Enters a stage. If the stage has a new config, every node is reset to not having received it. */
function entered(state: State, stage: State['stage']): State {
  if (configOf(stage) === configOf(state.stage)) return { ...state, stage };
  return { ...state, stage, machines: state.machines.map((machine) => ({ ...machine, told: TOLD.not })) };
}
