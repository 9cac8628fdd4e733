import type { CaTarget, OperationStage } from '../../../api/v1alpha1/index.ts';
import { anyTarget, type Context, firstOf, isKnown, type KnownMachine } from '../context.ts';
import { controlPlanePodsReady } from '../gates/control-plane-pods-ready.ts';
import { everyMachineListed } from '../gates/every-machine-listed.ts';
import { noForeignConfiguration } from '../gates/no-foreign-configuration.ts';
import { recordIsKept } from '../gates/record-is-kept.ts';
import { hold } from '../hold.ts';
import { configStageOf } from '../observation.ts';
import { foundInstead } from '../proof.ts';
import type { Change, Track } from '../track.ts';
import { leftovers, rollBack } from './abandon.ts';
import { caImpact, droppedFirstByWorkers, isBehind, isTwoStagesBehind } from './behind.ts';
import { alongside } from './stages/alongside.ts';
import { oldCredentialsRefused, outcome, quiet } from './stages/finalizing.ts';
import { preflight, prepare, sameTargets } from './stages/pending.ts';
import { descriptorsOf } from './targets/index.ts';

/** The rotation logic for the four CAs. What differs between them is in `targets/`. */
export const caTrack: Track = {
  record(context) {
    const { material, adoptedFrom, bundleReplaced } = context.observation.store;
    return {
      targets: context.targets.map(({ name }) => name),
      exists: material !== undefined,
      adoptedFrom,
      isSaved: bundleReplaced,
      problem: recordIsKept(context),
    };
  },
  restartsApiServer: (context) => anyTarget(context, (target) => target.restartsApiServer),
  preflight: (context) => sameTargets(context) ?? preflight(context),
  prepare,
  reached,
  alongside,
  inspect(context) {
    const blocker = noForeignConfiguration(context);
    return blocker && hold(context, blocker);
  },
  change,
  workersFirst(context) {
    const targets = droppedFirstByWorkers(context);
    return targets.length === 0 ? undefined : { ...context, targets };
  },
  unrendered: (context, node) =>
    context.targets.map((target) => foundInstead(context, node, target)).find((found) => found !== undefined),
  stageGates: [everyMachineListed, controlPlanePodsReady],
  settle: (context) =>
    firstOf([...new Set(context.targets.flatMap((target) => target.settle[context.stage] ?? []))], context),
  conclude: (context) => oldCredentialsRefused(context) ?? quiet(context),
  outcome,
  abort: rollBack,
  leftovers,
};

function change(context: Context, node: KnownMachine): Change | undefined {
  const stage = configStageOf(context.stage);
  if (stage === 'Before' || !isBehind(context, node)) return undefined;
  const { targets } = context;
  const { etcdRestarted, apidRestarts } = context.status;
  const all = descriptorsOf(Object.keys(context.material) as CaTarget[]);
  const isPart = all.some((target) => target.concerns === 'all' && !targets.includes(target));
  return {
    ...caImpact(context, node),
    isLagging: isTwoStagesBehind(context, node),
    isCutOff: isTwoStagesBehind(context, node),
    part: { stage, ...(isPart && { targets: targets.map(({ name }) => name) }) },
    reason: 'ApplyingConfiguration',
    message: (nodes) =>
      `${nodes}: applying the ${stage} config${isPart ? ` for the ${targets.map(({ title }) => title).join(', the ')} only` : ''}`,
    // Clear the recorded etcd and apid restarts of these nodes, because they predate the CAs in this apply.
    mark: (nodes) => ({
      etcdRestarted: etcdRestarted.filter((name) => !nodes.includes(name)),
      ...(apidRestarts && { apidRestarts: apidRestarts.filter(({ machine }) => !nodes.includes(machine)) }),
    }),
  };
}

/** The stage of the node that is furthest ahead. No node enters a stage before all are verified at the previous one. */
function reached({ observation, targets }: Context): OperationStage {
  if (observation.store.bundleReplaced) return 'Finalizing';
  const stages = observation.machines
    .filter(isKnown)
    .flatMap((machine) => targets.map(({ name }) => machine.talos.value.standing[name].stage));
  return (['Dropping', 'Issuing'] as const).find((stage) => stages.includes(stage)) ?? 'Accepting';
}
