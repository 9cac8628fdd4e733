import {
  CA_STAGES,
  type CaStage,
  type CaTarget,
  isAtLeast,
  type Reason,
  rotationAbandonable,
} from '../../../api/v1alpha1/index.ts';
import {
  type Context,
  controlPlanes,
  DEFAULT_SETTINGS,
  firstOf,
  type Gate,
  type Settings,
  workers,
} from '../context.ts';
import { drainsNodes } from '../drain/policy.ts';
import { costsOf, countOf, timeOf, workOf } from '../estimate.ts';
import { BEFORE_CHANGE, BEFORE_REBOOT, GATE_TEXTS, gatesOfStart, STAGE_PROVED } from '../gates/index.ts';
import { noteText } from '../notes.ts';
import type { Observation } from '../observation.ts';
import { mayReboot } from '../reboot/need.ts';
import { stageSummary } from '../summaries.ts';
import { contextOf } from '../tracks.ts';
import { type Durations, durationsOf, outagesOf, type PlanOutage } from './plan-durations.ts';
import { certainReboots, isPass, orderOf, plannedStages } from './plan-order.ts';
import { waitsOf } from './plan-settles.ts';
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
  /** Control planes that are rebooted. The order is decided at the time: whichever leads etcd goes last. */
  readonly reboots: readonly string[];
  /** Whether each of the reboots in `reboots` is skipped if a probe shows that it is not needed. */
  readonly rebootsSkippable: boolean;
  /** The other control planes. They reboot only if Ichor cannot verify that Talos has given etcd the new CAs. */
  readonly mayBeSpared?: readonly string[];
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
  const stages = plannedStages(context).map((name) => planStage(context, name, durations));
  const work = stages.map(({ name }) => workOf(context, name));
  const possible = stages.flatMap(({ reboots, mayBeSpared = [] }) => [...reboots, ...mayBeSpared]);
  const reboots = { atLeast: countOf(work, 'reboot'), atMost: possible.length };
  const blocker = context.stage === 'Pending' ? firstOf(gatesOfStart(context), context) : undefined;
  return {
    targets: context.targets.map(({ name, title }) => ({ name, title })),
    controlPlanes: controlPlanes(context).map((machine) => machine.name),
    workers: workers(context).map((machine) => machine.name),
    stages,
    reboots,
    ...(reboots.atLeast > 0 && !drainsNodes(observation) && { skipsDrain: true }),
    ...(bundleInUse(observation) !== undefined && { publishesRootCaBundle: true }),
    unavailable: outagesOf(context, { restarts: countOf(work, 'caRestart'), reboots: reboots.atLeast }, durations),
    warnings: caNotes(context).map(noteText),
    checks: {
      start: gatesOfStart(context).map(textOf),
      change: BEFORE_CHANGE.map(textOf),
      reboot: reboots.atLeast > 0 ? BEFORE_REBOOT.map(textOf) : [],
      stage: STAGE_PROVED.map(textOf),
    },
    pointOfNoReturn: pointOfNoReturn(context),
    ...(blocker === undefined ? {} : { blocker }),
    aboutMs: stages.reduce((sum, stage) => sum + (stage.aboutMs ?? 0), 0),
  };
}

function planStage(context: Context, name: Exclude<CaStage, 'Done'>, durations: Durations): PlanStage {
  const { toldFirst, told } = orderOf(context, name);
  const planes = isPass(name) && mayReboot(context.targets) ? controlPlanes(context).map((each) => each.name) : [];
  const certain = certainReboots(context, 'Accepting');
  const { reboots = [], mayBeSpared } = Object.groupBy(planes, (each) =>
    certain.includes(each) ? 'reboots' : 'mayBeSpared',
  );
  return {
    name,
    summary: stageSummary(context.observation.operation.spec, name),
    done: context.stage !== name && isAtLeast(context.stage, name),
    ...(toldFirst === undefined ? {} : { toldFirst }),
    told,
    ...(told.length > 0 && context.targets.some((target) => target.needs[name]?.includes('controllerManager'))
      ? { last: 'the kube-controller-manager leader' }
      : {}),
    reboots,
    rebootsSkippable: name === 'Issuing',
    ...(mayBeSpared && { mayBeSpared }),
    ...(reboots.length === 0 ? {} : aroundReboot(context)),
    waits: waitsOf(context, name).map((wait) => wait.text),
    ...(name === 'AwaitingCredentials' ? {} : { aboutMs: timeOf([workOf(context, name)], costsOf(durations)) }),
  };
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
