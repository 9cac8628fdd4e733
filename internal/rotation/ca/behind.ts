import type { Context, KnownMachine } from '../context.ts';
import { mayRestartEtcd } from '../etcd-restart.ts';
import { CONFIG_STAGES, configStageOf } from '../observation.ts';
import type { Impact } from '../track.ts';
import type { TargetDescriptor } from './targets/descriptor.ts';

/** Whether a node's config is at an earlier stage for any CA. */
export function isBehind(context: Context, machine: KnownMachine): boolean {
  return stagesBehind(context, machine) > 0;
}

/**
 * Whether a node is two stages behind, as it is after its disk was restored. Nodes that are one stage apart trust each
 * other. This one cannot become healthy before it gets the current config.
 */
export function isTwoStagesBehind(context: Context, machine: KnownMachine): boolean {
  return stagesBehind(context, machine) > 1;
}

/** The impact on a node of moving its config forwards or backwards to this stage. */
export function caImpact(context: Context, machine: KnownMachine): Impact {
  const { targets } = context;
  return {
    restartsApiServer:
      targets.some((each) => each.restartsApiServer && stagesBehindIn(context, machine, each) !== 0) ||
      (mayRestartEtcd(context, machine) && machine.talos.value.etcdRestart?.restartsApiServer === true),
    restartsKubelet: targets.some((each) => each.restartsKubelet && stagesBehindIn(context, machine, each) > 0),
    changesCas: true,
    isLeftBehind: isTwoStagesBehind(context, machine),
  };
}

/**
 * The latest stage that a node's config has reached for any CA. Accepting does not count for a CA that the node
 * accepted before the rotation.
 */
export function furthestConfig({ targets, material }: Context, machine: KnownMachine): (typeof CONFIG_STAGES)[number] {
  const stages = targets.map(({ name }) => {
    const { stage } = machine.talos.value.standing[name];
    return stage === 'Accepting' && material[name]?.acceptedBy?.includes(machine.name) ? 'Before' : stage;
  });
  return CONFIG_STAGES.findLast((stage) => stages.includes(stage)) ?? 'Before';
}

/** The CAs that workers drop before the control planes do. */
export function droppedFirstByWorkers({ stage, targets }: Pick<Context, 'stage' | 'targets'>): Context['targets'] {
  return configStageOf(stage) === 'Dropping' ? targets.filter((target) => target.workersDropFirst) : [];
}

function stagesBehind(context: Context, machine: KnownMachine): number {
  return Math.max(0, ...context.targets.map((target) => stagesBehindIn(context, machine, target)));
}

function stagesBehindIn(context: Context, machine: KnownMachine, { name }: TargetDescriptor): number {
  const wanted = CONFIG_STAGES.indexOf(configStageOf(context.stage));
  const standing = machine.talos.value.standing[name];
  if (standing.stage === 'NotConcerned' || standing.stage === 'Foreign') return 0;
  return wanted - CONFIG_STAGES.indexOf(standing.stage);
}

/** A target for which the node issues with the new CA, or serves a certificate from it. */
export function issuingNewCa({ targets, material }: Context, { talos }: KnownMachine): TargetDescriptor | undefined {
  return targets.find(
    ({ name, shown }) => material[name] && shown(talos.value.pki).includes(material[name].new.fingerprint),
  );
}
