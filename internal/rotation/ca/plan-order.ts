import { CA_STAGES, type CaStage } from '../../../api/v1alpha1/index.ts';
import { workerBatchSize } from '../batch-size.ts';
import { anyTarget, type Context, controlPlanes, workers } from '../context.ts';
import type { MachineObservation } from '../observation.ts';
import { rebootNeedOf, reportsEtcdCas } from '../reboot/need.ts';
import { droppedFirstByWorkers } from './behind.ts';
import type { PlanStage } from './plan.ts';

/** The stages that a rotation of these CAs passes through. */
export function plannedStages(context: Context): Exclude<CaStage, 'Done'>[] {
  return CA_STAGES.filter((name) => name !== 'Done').filter((name) =>
    anyTarget(context, (target) => name !== 'AwaitingCredentials' || target.handOff),
  );
}

/** Whether the stage applies a config of its own. */
export function isPass(stage: CaStage): boolean {
  return stage === 'Accepting' || stage === 'Issuing' || stage === 'Dropping';
}

/** The control planes that no evidence can spare their reboot in a stage. */
export function certainReboots(context: Context, stage: CaStage): string[] {
  return controlPlanes(context)
    .filter((machine) => isPass(stage) && rebootNeedOf(context, machine, stage) === 'certain')
    .map(({ name }) => name);
}

/** A stage's reboots as every plan words them. Their order is decided at the time, so it names only the last. */
export function rebootsText({ reboots, rebootsSkippable }: PlanStage): string {
  const text = `reboot one at a time: ${reboots.join(', ')}${reboots.length > 1 ? '; the etcd leader last' : ''}`;
  return rebootsSkippable ? `${text} (skipped for a node that already serves the new certificate)` : text;
}

/** Whether the CAs of a stage make Talos restart this control plane's kube-apiserver. */
export function restartsApiServer(context: Context, machine: MachineObservation, stage: CaStage): boolean {
  const followsEtcd = stage !== 'Issuing' && reportsEtcdCas(machine);
  return anyTarget(context, (target) => target.restartsApiServer || (target.readAtStart && followsEtcd));
}

/**
 * The order in which the nodes that pass `isOpen` get the config, as in `pass`: control planes one at a time, the
 * canary, then the other workers in batches.
 */
export function orderOf(
  context: Context,
  stage: CaStage,
  isOpen: (machine: MachineObservation) => boolean = () => true,
): Pick<PlanStage, 'toldFirst' | 'told'> {
  if (!isPass(stage)) return { told: [] };
  const planes = controlPlanes(context)
    .filter(isOpen)
    .map((machine) => [machine.name]);
  const concerned = context.targets.filter((target) => target.concerns === 'all');
  if (concerned.length === 0) return { told: planes };
  const early = droppedFirstByWorkers({ stage, targets: concerned });
  const machines = batchesOf(context, workers(context).filter(isOpen));
  if (early.length === concerned.length) return { told: [...machines, ...planes] };
  const told = [...planes, ...machines];
  return early.length === 0 || machines.length === 0
    ? { told }
    : { toldFirst: { titles: early.map(({ title }) => title), machines }, told };
}

function batchesOf(context: Context, open: readonly MachineObservation[]): string[][] {
  const names = open.map(({ name }) => name);
  const canary = names.length === workers(context).length ? names.slice(0, 1) : [];
  const others = names.slice(canary.length);
  const size = workerBatchSize(context);
  const batches = Array.from({ length: Math.ceil(others.length / size) }, (_, index) =>
    others.slice(index * size, (index + 1) * size),
  );
  return [canary, ...batches].filter((batch) => batch.length > 0);
}
