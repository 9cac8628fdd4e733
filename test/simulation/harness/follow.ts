import { type Reconciled, runOperation } from '../../../internal/engine/index.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { acknowledge, createSimEngine } from '../ports/engine.ts';
import { createProcess, type FaultPlan, type SimProcess } from '../ports/faults.ts';
import { keySourceOf } from '../ports/key-source.ts';
import type { SimStore } from '../ports/store.ts';
import type { ViewFaults } from '../ports/views/view-faults.ts';
import type { Happening } from './happenings.ts';
import { watchKeys } from './key-happenings.ts';
import { createHands } from './operator/hands.ts';
import { createOperator } from './operator/operator.ts';
import { createTerminal } from './operator/terminal.ts';
import type { RunResult, Scenario } from './run.ts';
import type { Watch } from './watch.ts';

export const NAME = 'rotate';
/** How long after a crash the user restarts Ichor. */
const RESTART_MS = 1_500;
export const LIVENESS_MS = 3_600_000;
/** Ten times the reconciles of a long rotation. A run that needs more is in a loop. */
const MAX_LOOKS = 6_000;
export const AFTERMATH_MS = 60_000;
/** If Ichor does nothing for this long after the last fault, it is assumed not to continue without help. */
const QUIET_MS = 1_500_000;
/** After a remedy, the operator gives a block this long to clear. */
const REMEDY_MS = 420_000;
/** A running process reconciles at least twice in this time. A longer gap counts as a freeze, not as being stuck. */
const FROZEN_MS = 60_000;

/**
 * The time at which the last injected event ends. If the scenario has a simulated operator, the start time is used for
 * a fault that outlasts the run, so that the operator does not wait for its end.
 */
function lastHappening({ happenings = [], operator }: Scenario): number {
  const until = (each: Happening): number => each.at + ('forMs' in each ? (each.forMs ?? 0) : 0);
  return Math.max(0, ...happenings.map((each) => (operator && until(each) > LIVENESS_MS ? each.at : until(each))));
}

interface Following {
  readonly world: World<Mint>;
  readonly store: SimStore;
  readonly scenario: Scenario;
  readonly faults: FaultPlan;
  readonly views: ViewFaults;
  readonly watch: Watch;
  readonly safetyMs: number;
  readonly livenessMs: number;
}

/** Starts Ichor, and restarts it whenever it dies, until the operation ends or time runs out. */
export async function follow(input: Following): Promise<Pick<RunResult, 'end' | 'looks' | 'restarts' | 'helped'>> {
  const { world, store } = input;
  let looks = 0;
  let restarts = -1;
  let quietMs = 0;
  let lookedAt = 0;
  const kind = operatorOf(input.scenario);
  const operator = createOperator(createHands(world, createTerminal({ ...input, operation: NAME })), kind === 'frugal');
  const isAttentive = input.scenario.operator !== undefined && kind !== 'none';
  const helped = (): string | undefined => operator.deeds.join('; ') || undefined;
  async function isHelped(end: RunResult['end']): Promise<boolean> {
    const status = store.operations.get(NAME)?.status;
    return end === 'blocked' && kind !== 'none' && status !== undefined && operator.help(status);
  }
  let endsAt = input.safetyMs + input.livenessMs;
  for (;;) {
    restarts += 1;
    const process = createProcess(`p${restarts}`);
    const ended = await world.clock.run(
      oneProcess({ ...input, livenessMs: endsAt - input.safetyMs }, process, ({ decision, operation }) => {
        looks += 1;
        input.faults.looks.push({
          at: world.clock.monotonic(),
          process: process.name,
          kind: decision.kind,
          reason: decision.reason,
        });
        input.watch.look();
        const now = world.clock.monotonic();
        // Not every action is progress: a blocked rotation still scans for unreadable objects and retries a drain.
        const isProgress =
          decision.kind === 'act' && decision.effect.kind !== 'find-unreadable' && operation.status.phase !== 'Paused';
        const isActive = isProgress || lastHappening(input.scenario) > now;
        quietMs = isActive ? 0 : quietMs + Math.min(now - lookedAt, FROZEN_MS);
        lookedAt = now;
        return (
          input.watch.violations.length > 0 ||
          now >= endsAt ||
          (quietMs >= QUIET_MS && decision.kind !== 'act') ||
          (quietMs >= REMEDY_MS && decision.kind === 'blocked' && (isAttentive || operator.deeds.length > 0)) ||
          looks >= MAX_LOOKS
        );
      }),
    );
    // A process that lost its lock keeps running, and must detect the loss itself.
    if (!process.isSuperseded) process.die();
    if (input.watch.violations.length > 0) return { end: 'broken', looks, restarts, helped: helped() };
    if (ended !== 'died') {
      const end = endOf(ended, store);
      if (!(await isHelped(end))) return { end, looks, restarts, helped: helped() };
      endsAt = Math.max(endsAt, world.clock.monotonic() + input.livenessMs);
      quietMs = 0;
      continue;
    }
    world.trace(`${process.name} ${process.isSuperseded ? 'overtaken' : 'died'}`);
    // Give up after 200 restarts, but only past the deadline: injected faults may kill any number of processes.
    if (restarts > 200 && world.clock.monotonic() > endsAt) return { end: 'stuck', looks, restarts, helped: helped() };
    const { awayMs = RESTART_MS } = input.scenario;
    await world.clock.run(world.clock.sleep(awayMs));
    endsAt += awayMs - RESTART_MS;
    quietMs = 0;
  }
}

function operatorOf({
  operator,
  expect,
  happenings = [],
  faults = [],
  faultRate,
  ambush,
}: Scenario): NonNullable<Scenario['operator']> {
  const isDisturbed = happenings.length + faults.length > 0 || (faultRate ?? ambush) !== undefined;
  return operator ?? (isDisturbed && expect === undefined ? 'ordinary' : 'none');
}

function endOf(ended: 'done' | 'gone' | 'stopped', store: SimStore): RunResult['end'] {
  if (ended !== 'stopped') return ended;
  return store.operations.get(NAME)?.status.phase === 'Paused' ? 'blocked' : 'stuck';
}

/** Runs one process until it ends, dies, or `onLook` returns true. */
export async function oneProcess(
  { world, store, scenario, faults, views, safetyMs, livenessMs }: Following,
  process: SimProcess,
  onLook: (reconciled: Reconciled) => boolean,
): Promise<'done' | 'gone' | 'stopped' | 'died'> {
  const { clock } = world;
  const overMs = safetyMs + livenessMs + AFTERMATH_MS - clock.monotonic();
  const newCa = keySourceOf(world, scenario.keySource);
  const engine = createSimEngine({ world, store, faults, process, views, newCa, settings: scenario.settings });
  const tell = createTeller(world);
  const running = runOperation({
    engine,
    clock,
    name: NAME,
    onLook: (reconciled) => {
      tell(reconciled);
      watchKeys(world, reconciled.operation);
      acknowledge(world, store, reconciled.operation);
      return onLook(reconciled);
    },
  });
  // A store failure ends the process, as it does in the CLI.
  const ended = running.then(
    (end) => (end === 'detached' ? 'stopped' : end),
    (error: unknown) => {
      world.trace(`program ended: ${error instanceof Error ? error.name : 'error'}`);
      return 'died' as const;
    },
  );
  // Without this timeout, a process that has stopped reconciling would run for ever.
  const isOver = clock.sleep(overMs).then(() => 'stopped' as const);
  return Promise.race([ended, process.died.then(() => 'died' as const), isOver]);
}

/**
 * Returns a function that logs reconciles to the trace. It omits fingerprints and messages, which differ between
 * processes.
 */
function createTeller(world: World): (reconciled: Reconciled) => void {
  let last = '';
  return ({ decision, operation }) => {
    const effect = decision.kind === 'act' ? ` ${JSON.stringify(decision.effect)}` : '';
    const line = `${operation.status.stage}: ${decision.kind} ${decision.reason}${effect}`;
    if (line !== last) world.trace(line);
    last = line;
  };
}
