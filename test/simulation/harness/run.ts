import type { CaTarget, OperationSpec, TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { Settings } from '../../../internal/rotation/context.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import type { Timing } from '../../../internal/simulator/timing.ts';
import { createWorld, type World, type WorldOptions } from '../../../internal/simulator/world.ts';
import {
  createFaultPlan,
  createProcess,
  type Fault,
  type FaultPlan,
  type FiredFault,
  type Outcome,
  type PinnedFault,
} from '../ports/faults.ts';
import { createSimStore, type SimStore } from '../ports/store.ts';
import { withThirdCa } from '../ports/third-ca.ts';
import { createViewFaults, isViewFault, type ViewFault } from '../ports/views/view-faults.ts';
import { afterwards } from './afterwards.ts';
import { type Ambush, aimAt } from './ambush.ts';
import { type Budget, createBudget } from './budget.ts';
import { type Aim, aimFaults } from './call-classes.ts';
import { type Circumstances, mintFor, prepare } from './circumstances.ts';
import { AFTERMATH_MS, follow, LIVENESS_MS, NAME, oneProcess } from './follow.ts';
import { type Happening, schedule } from './happenings.ts';
import { watchKeys } from './key-happenings.ts';
import type { Check, Scene } from './outcomes/scene.ts';
import { createWatch } from './watch.ts';

/** All inputs of one simulated run. */
export interface Scenario extends Circumstances {
  readonly seed: number;
  readonly controlPlanes: number;
  readonly workers: number;
  readonly targets: readonly CaTarget[];
  readonly talosVersion?: string;
  readonly shape?: WorldOptions['shape'];
  /** The control planes share a virtual IP. */
  readonly virtualIp?: boolean;
  readonly serverTlsBootstrap?: boolean;
  readonly endpoint?: string;
  readonly spec?: Partial<OperationSpec>;
  readonly faults?: readonly (Fault | PinnedFault)[];
  /** Probability of a fault at every call that `faults` does not name. */
  readonly faultRate?: number;
  readonly outcomes?: readonly Outcome[];
  readonly happenings?: readonly Happening[];
  readonly ambush?: Ambush;
  /**
   * Events that occur after the rotation is done, with `at` counted from then. The next operation starts after them.
   */
  readonly afterwards?: readonly Happening[];
  readonly settings?: Partial<Settings>;
  readonly timing?: Partial<Timing>;
  /** Ports that Ichor cannot reach on any node, as behind a firewall. */
  readonly closedPorts?: readonly number[];
  /** Workers that only the other nodes can reach. */
  readonly firewalled?: readonly string[];
  /** Machines whose kubelets do not register (`skipNodeRegistration`). */
  readonly standalone?: readonly string[];
  /** The API server port of each control plane, in order. Defaults to 6443. */
  readonly apiServerPorts?: readonly number[];
  /** Set if the run is expected not to finish: Ichor must refuse with a reason, and send nothing to any node. */
  readonly expect?: 'blocked';
  /**
   * The simulated operator who follows the advice of a blocked operation. If set, the operator acts after 7 minutes.
   * Otherwise, in a run with faults and without `expect`, an ordinary operator acts after 25 minutes, when no block can
   * still clear by itself.
   */
  readonly operator?: 'none' | 'ordinary' | 'frugal';
  /** When faults stop; after 30 minutes unless given. */
  readonly faultsEndMs?: number;
  /** How long Ichor stays down after a crash. Defaults to 1.5 s. */
  readonly awayMs?: number;
}

/** An invariant that was violated, and when. */
export interface Violation {
  readonly property: string;
  readonly at: number;
  readonly message: string;
}

/** The state of a run that a `Checker` may read. Unlike `Scene`, it includes the scenario and its faults. */
export interface Moment extends Scene {
  readonly scenario: Scenario;
  /** The operation as currently stored, or undefined if it has been removed. */
  readonly operation: TalosOperation | undefined;
  readonly faults: FaultPlan;
  readonly budget: Budget;
}

/** A check that may read the scenario. */
export interface Checker extends Check<Moment> {
  /** Whether the check stops once the run has had more faults than Ichor must tolerate (see `Budget`). */
  readonly needsBudget?: boolean;
}

/** How a run ended. */
export interface RunResult {
  /** `broken` means that an invariant was violated, which ended the run. */
  readonly end: 'done' | 'gone' | 'blocked' | 'stuck' | 'broken';
  readonly operation: TalosOperation | undefined;
  readonly violations: readonly Violation[];
  /** Names of the mutating calls in their order. */
  readonly calls: readonly string[];
  readonly fired: readonly FiredFault[];
  readonly firedViews: ReadonlySet<ViewFault>;
  readonly looks: number;
  readonly restarts: number;
  /** The remedies that the operator followed; undefined if the operation needed none. */
  readonly helped: string | undefined;
  /** Why the run had more faults than Ichor must tolerate (see `Budget`), if it did. */
  readonly overBudget: string | undefined;
  /** How long the run took, in virtual milliseconds. */
  readonly took: number;
  readonly hash: string;
  readonly world: World<Mint>;
  readonly store: SimStore;
}

/** The settings of a run that are not part of its scenario. */
export interface RunOptions {
  readonly mint: Mint;
  readonly checkers: readonly (() => Checker)[];
  /** Virtual time after which faults stop. */
  readonly safetyMs?: number;
  /** How much virtual time a run may take after the faults stop before it counts as stuck. */
  readonly livenessMs?: number;
  /** Chooses faults by the class of a call, besides those of the scenario. */
  readonly aim?: Aim;
  /** Starts an additional observer of the cluster. The operation is created when the promise resolves. */
  readonly beside?: (world: World<Mint>, store: SimStore) => Promise<void>;
}

const SAFETY_MS = 1_800_000;

/** Runs one rotation to its end, with production's engine, renderers, records and decisions. */
export async function run(scenario: Scenario, options: RunOptions): Promise<RunResult> {
  const mint = await mintFor(scenario, options.mint);
  const world = createWorld({ ...scenario, mint, patch: scenario.thirdCa ? withThirdCa : undefined });
  const store = createSimStore(world);
  await prepare(world, store, scenario);
  const planned = [...(scenario.faults ?? [])];
  const faults = createFaultPlan(
    world,
    planned,
    scenario.faultRate === undefined
      ? undefined
      : { random: world.random('faults'), probability: scenario.faultRate, outcomes: scenario.outcomes ?? [] },
  );
  if (options.aim !== undefined) aimFaults(store, faults, planned, options.aim);
  const budget = createBudget();
  const happen = (happenings: readonly Happening[]): void => schedule(world, store, NAME, happenings, budget.note);
  const { ambush } = scenario;
  if (ambush !== undefined) aimFaults(store, faults, planned, aimAt(ambush, store, happen));
  if (options.beside !== undefined) await world.clock.run(options.beside(world, store));
  // Always drain by default, so that cheap single-node scenarios also test the cordon and the drain.
  store.create(NAME, { drain: 'Always', ...scenario.spec, caRotation: { targets: [...scenario.targets] } });
  const watch = createWatch(
    { world, store, scenario, faults, budget },
    NAME,
    options.checkers.map((make) => make()),
  );
  happen(scenario.happenings ?? []);
  watchKeys(world, store.operations.get(NAME));
  let seen = 0;
  world.clock.onEvent = () => {
    // Skip the checks if the trace has no new line, because every relevant change adds one.
    if (world.lines.length === seen) return;
    watchKeys(world, store.operations.get(NAME));
    watch.look();
    seen = world.lines.length;
  };
  const limits = {
    safetyMs: options.safetyMs ?? scenario.faultsEndMs ?? SAFETY_MS,
    livenessMs: options.livenessMs ?? LIVENESS_MS,
  };
  world.clock.schedule(limits.safetyMs, () => faults.stop());
  const views = createViewFaults(world, (scenario.happenings ?? []).filter(isViewFault));
  const following = { world, store, scenario, faults, views, watch, ...limits };
  const story = await follow(following);
  // Start Ichor once more on the completed operation. It must have nothing left to do.
  if (story.end === 'done') {
    faults.stop();
    const callsAtDone = faults.calls.length;
    await world.clock.run(oneProcess(following, createProcess('again'), () => true));
    faults.log.afterDone = faults.calls.slice(callsAtDone);
  }
  const endedAt = world.clock.monotonic();
  // Let the calls that are still in flight take effect, now that Ichor has stopped.
  await world.clock.run(world.clock.sleep(AFTERMATH_MS));
  if (story.end !== 'broken') watch.finish();
  world.clock.onEvent = () => undefined;
  const drift = story.end === 'done' ? await afterwards({ ...following, operation: NAME }) : undefined;
  const operation = store.operations.get(NAME);
  world.trace(`end ${story.end} ${operation?.status.stage ?? 'gone'}`);
  return {
    ...story,
    operation,
    violations: [...watch.violations, ...(drift === undefined ? [] : [drift])],
    calls: faults.calls,
    fired: faults.fired,
    firedViews: views.fired,
    overBudget: budget.exceeded,
    took: endedAt,
    hash: world.hash(),
    world,
    store,
  };
}
