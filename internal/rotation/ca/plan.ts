import {
  CA_STAGES,
  type CaStage,
  type CaTarget,
  isAtLeast,
  type Reason,
  rotationAbandonable,
} from '../../../api/v1alpha1/index.ts';
import { workerBatchSize } from '../batch-size.ts';
import {
  anyTarget,
  type Context,
  controlPlanes,
  DEFAULT_SETTINGS,
  firstOf,
  type Gate,
  type Settings,
  type Step,
  workers,
} from '../context.ts';
import { BEFORE_CHANGE, BEFORE_REBOOT, GATE_TEXTS, gatesOfStart, STAGE_PROVED } from '../gates/index.ts';
import { noteText } from '../notes.ts';
import type { Observation } from '../observation.ts';
import { drainsNodes } from '../reboot/drain-policy.ts';
import { stageSummary } from '../summaries.ts';
import { contextOf } from '../tracks.ts';
import { droppedFirstByWorkers } from './behind.ts';
import { type Durations, durationsOf, outagesOf, type PlanOutage, tellMs } from './plan-durations.ts';
import { isPlanned, settleText } from './plan-settles.ts';
import { caNotes } from './plan-warnings.ts';
import { bundleInUse } from './stages/root-ca-bundle.ts';

/** One planned stage of a rotation. */
export interface PlanStage {
  readonly name: CaStage;
  readonly summary: string;
  /** Whether the operation has completed this stage. */
  readonly done: boolean;
  /**
   * The CAs that workers drop in a separate, earlier apply, and the batches of those workers. Absent if workers get all
   * changes in one apply.
   */
  readonly toldFirst?: { readonly titles: readonly string[]; readonly machines: readonly (readonly string[])[] };
  /** The batches of nodes, in the order in which they get the config. Empty if the stage applies no config. */
  readonly told: readonly (readonly string[])[];
  /** The control plane that is updated last regardless of the listed order, if there is one. */
  readonly last?: string;
  /** Control planes that are rebooted, in order, except that whichever leads etcd at that time goes last. */
  readonly reboots: readonly string[];
  /** Whether each of the reboots in `reboots` is skipped if a probe shows that it is not needed. */
  readonly rebootsSkippable: boolean;
  /**
   * The steps around each reboot, in order, if an evacuation hook is set. NODE is a placeholder for the Node's name.
   */
  readonly aroundReboot?: readonly string[];
  /** What the stage waits for before it ends, in addition to verifying the nodes. */
  readonly waits: readonly string[];
  /** The estimated duration in milliseconds. Absent if it depends on the user. */
  readonly aboutMs?: number;
}

/** The part of a plan that covers the CAs. Its fields are the JSON output of `rotate-ca`. */
export interface CaPlan {
  readonly targets: readonly { readonly name: CaTarget; readonly title: string }[];
  readonly controlPlanes: readonly string[];
  readonly workers: readonly string[];
  readonly stages: readonly PlanStage[];
  /** The minimum and maximum number of reboots. */
  readonly reboots: { readonly atLeast: number; readonly atMost: number };
  /** Set if control planes reboot without a drain. */
  readonly skipsDrain?: true;
  /** Set if pods are given both Kubernetes CAs before Issuing. */
  readonly publishesRootCaBundle?: true;
  readonly unavailable: readonly PlanOutage[];
  readonly warnings: readonly string[];
  /** The checks that run before anything is written, before each apply, before each reboot, and before a stage ends. */
  readonly checks: Readonly<Record<'start' | 'change' | 'reboot' | 'stage', readonly string[]>>;
  /** The first stage in which deleting the operation no longer abandons it, and why. */
  readonly pointOfNoReturn: { readonly stage: CaStage; readonly why: string };
  /** What currently prevents the start. Absent if nothing does, or if the rotation has started. */
  readonly blocker?: { readonly reason: Reason; readonly message: string };
  /** Sum of the stages, without the time that a person takes. */
  readonly aboutMs: number;
}

/** Plans a CA rotation of this cluster from one observation. Measured durations improve the time estimates. */
export function planOf(
  observation: Observation,
  settings: Settings = DEFAULT_SETTINGS,
  measured: Partial<Durations> = {},
): CaPlan {
  const context = contextOf(observation, settings);
  const durations = durationsOf(measured);
  const stages = CA_STAGES.filter((name) => concerns(context, name)).map((name) => planStage(context, name, durations));
  const certain = stages.filter((stage) => !stage.rebootsSkippable);
  const blocker = context.stage === 'Pending' ? firstOf(gatesOfStart(context), context) : undefined;
  return {
    targets: context.targets.map(({ name, title }) => ({ name, title })),
    controlPlanes: controlPlanes(context).map((machine) => machine.name),
    workers: workers(context).map((machine) => machine.name),
    stages,
    reboots: { atLeast: countReboots(certain), atMost: countReboots(stages) },
    ...(countReboots(stages) > 0 && !drainsNodes(observation) && { skipsDrain: true }),
    ...(bundleInUse(observation) !== undefined && { publishesRootCaBundle: true }),
    unavailable: outagesOf(context, { restarts: countRestarts(context), reboots: countReboots(certain) }, durations),
    warnings: caNotes(context).map(noteText),
    checks: {
      start: gatesOfStart(context).map(textOf),
      change: BEFORE_CHANGE.map(textOf),
      reboot: anyTarget(context, (target) => target.rolled) ? BEFORE_REBOOT.map(textOf) : [],
      stage: STAGE_PROVED.map(textOf),
    },
    pointOfNoReturn: pointOfNoReturn(context),
    ...(blocker === undefined ? {} : { blocker }),
    aboutMs: stages.reduce((sum, stage) => sum + (stage.aboutMs ?? 0), 0),
  };
}

function concerns(context: Context, name: CaStage): name is Exclude<CaStage, 'Done'> {
  if (name === 'Done') return false;
  return name !== 'AwaitingCredentials' || anyTarget(context, (target) => target.handOff);
}

function planStage(context: Context, name: Exclude<CaStage, 'Done'>, durations: Durations): PlanStage {
  const isPass = name === 'Accepting' || name === 'Issuing' || name === 'Dropping';
  const { toldFirst, told } = isPass ? orderOf(context, name) : { told: [] };
  const reboots = isPass && anyTarget(context, (target) => target.rolled) ? controlPlanes(context) : [];
  const rebootsSkippable = name === 'Issuing';
  const waits = newSettles(context, name).map((step) => settleText(step, context.settings));
  const rebooted = rebootsSkippable ? 0 : reboots.length;
  const aboutMs =
    controlPlanes(context).length * (isPass ? tellMs(context, durations) : 0) +
    ((toldFirst?.machines.length ?? 0) + Math.max(0, told.length - controlPlanes(context).length)) *
      durations.workerMs +
    rebooted * durations.rebootMs +
    Math.max(0, waits.reduce((sum, wait) => sum + wait.ms, 0) - overlapMs(context, name, durations));
  return {
    name,
    summary: stageSummary(context.observation.operation.spec, name),
    done: context.stage !== name && isAtLeast(context.stage, name),
    ...(toldFirst === undefined ? {} : { toldFirst }),
    told,
    ...(told.length > 0 && context.targets.some((target) => target.needs[name]?.includes('controllerManager'))
      ? { last: 'the kube-controller-manager leader' }
      : {}),
    reboots: reboots.map((machine) => machine.name),
    rebootsSkippable,
    ...(reboots.length === 0 ? {} : aroundReboot(context)),
    waits: waits.map((wait) => wait.text),
    ...(name === 'AwaitingCredentials' ? {} : { aboutMs }),
  };
}

/**
 * How much of a stage's settle time overlaps with reboots, and so adds nothing to the estimate. The settle periods of
 * Accepting and Finalizing start before the control planes reboot, and run meanwhile.
 */
function overlapMs(context: Context, name: CaStage, { rebootMs }: Durations): number {
  const overlaps = (name === 'Accepting' || name === 'Finalizing') && anyTarget(context, (target) => target.rolled);
  return overlaps ? controlPlanes(context).length * rebootMs : 0;
}

/** The steps around a reboot, in the order in which `roll` and `rebooting` perform them. */
function aroundReboot({ observation }: Context): Pick<PlanStage, 'aroundReboot'> {
  const { evacuationHook } = observation.operation.spec;
  if (evacuationHook === undefined) return {};
  if (!drainsNodes(observation))
    return { aroundReboot: [`${evacuationHook} evacuate NODE`, 'reboot', `${evacuationHook} readmit NODE`] };
  const before = [`${evacuationHook} evacuate NODE`, 'cordon', 'drain', 'reboot'];
  return { aroundReboot: [...before, `${evacuationHook} readmit NODE`, 'uncordon'] };
}

/**
 * The end-of-stage steps that no earlier stage has. A repeated step is already satisfied, so its time counts only once.
 */
function newSettles(context: Context, name: CaStage): readonly Step[] {
  const settlesOf = (stage: CaStage) =>
    context.targets.flatMap((target) => target.settle[stage] ?? []).filter((step) => isPlanned(context, stage, step));
  const earlier = new Set(
    CA_STAGES.slice(0, CA_STAGES.indexOf(name))
      .filter((stage) => concerns(context, stage))
      .flatMap(settlesOf),
  );
  return [...new Set(settlesOf(name))].filter((step) => !earlier.has(step));
}

/**
 * The order in which nodes get the config, as in `pass`: control planes one at a time, the canary, then the other
 * workers in batches.
 */
function orderOf(context: Context, stage: CaStage): Pick<PlanStage, 'toldFirst' | 'told'> {
  const planes = controlPlanes(context).map((machine) => [machine.name]);
  const concerned = context.targets.filter((target) => target.concerns === 'all');
  if (concerned.length === 0) return { told: planes };
  const early = droppedFirstByWorkers({ stage, targets: concerned });
  const machines = batchesOf(context);
  if (early.length === concerned.length) return { told: [...machines, ...planes] };
  const told = [...planes, ...machines];
  return early.length === 0 || machines.length === 0
    ? { told }
    : { toldFirst: { titles: early.map(({ title }) => title), machines }, told };
}

function batchesOf(context: Context): string[][] {
  const [canary, ...others] = workers(context).map((machine) => machine.name);
  const size = workerBatchSize(context);
  const batches = Array.from({ length: Math.ceil(others.length / size) }, (_, index) =>
    others.slice(index * size, (index + 1) * size),
  );
  return [...(canary === undefined ? [] : [[canary]]), ...batches];
}

/** The number of kube-apiserver restarts: one for each control plane in each of Accepting, Issuing and Dropping. */
export function countRestarts(context: Context): number {
  return anyTarget(context, (target) => target.restartsApiServer) ? 3 * controlPlanes(context).length : 0;
}

function countReboots(stages: readonly PlanStage[]): number {
  return stages.reduce((sum, stage) => sum + stage.reboots.length, 0);
}

function pointOfNoReturn(context: Context): CaPlan['pointOfNoReturn'] {
  const names = context.targets.map((target) => target.name);
  const stage = CA_STAGES.find((name) => !rotationAbandonable(name, names).abandonable) ?? 'Dropping';
  return { stage, why: rotationAbandonable(stage, names).why };
}

function textOf(gate: Gate): string {
  const text = GATE_TEXTS.get(gate);
  if (text === undefined) throw new Error(`the gate ${gate.name} has no text`);
  return text;
}
