import { type CaTarget, caTargetsOf, sortCaTargets, tracksOf } from '../../../api/v1alpha1/index.ts';
import { configStageOf, type Needs, type Observation } from '../observation.ts';
import { mayReboot } from '../reboot/need.ts';
import { listsPodsInFinalizing } from './stages/old-root-ca-withdrawn.ts';
import type { ReadingName } from './targets/descriptor.ts';
import { descriptorsOf } from './targets/index.ts';

/**
 * The CAs that an operation replaces. They come from the spec until the rotation record is written, and then from the
 * record.
 */
export function targetsOf({ operation, store }: Pick<Observation, 'operation' | 'store'>): CaTarget[] {
  if (!tracksOf(operation.spec).includes('ca')) return [];
  return sortCaTargets(store.material ? (Object.keys(store.material) as CaTarget[]) : caTargetsOf(operation.spec));
}

/** Which of the expensive reads of the cluster the next call of `decide` needs. */
export function needsOf({ operation, store }: Pick<Observation, 'operation' | 'store'>): Needs {
  const { caRotation } = operation.status;
  const stage = operation.status.stage === 'Rewriting' ? 'Issuing' : operation.status.stage;
  const targets = descriptorsOf(targetsOf({ operation, store }));
  const hasJoin = tracksOf(operation.spec).includes('join');
  const isRollingBack = operation.metadata.deletionTimestamp !== undefined && stage !== 'Pending' && stage !== 'Done';
  const isAsked = (part: ReadingName) => targets.some(({ needs }) => needs[stage]?.includes(part));
  const maySpare = mayReboot(targets) && operation.spec.reboots !== 'Always';
  return {
    etcdServed: isAsked('etcdServed'),
    ...(maySpare && { etcdLoaded: unspared(operation) }),
    ...(maySpare && stage === 'Pending' && { etcdPorts: true }),
    rebootRisks: stage !== 'Done' && mayReboot(targets),
    authentication: isAsked('authentication') || (isRollingBack && targets.some(({ published }) => published)),
    rootCa: isAsked('rootCa'),
    rootCaBundle: isAsked('rootCaBundle'),
    stalePods: isAsked('stalePods') && (stage !== 'Finalizing' || listsPodsInFinalizing(operation)),
    talosAccess: isAsked('talosAccess'),
    controllerManager: isAsked('controllerManager'),
    // Look for machines without a Node: one may join at any time, and would lose access when the old CA is dropped.
    unlisted: stage !== 'Done' && (hasJoin || targets.some((target) => target.concerns === 'all')),
    draining: caRotation.etcdDraining,
    controlPlanePods: hasJoin || targets.length > 0 ? stage !== 'Done' : stage === 'Pending' || stage === 'Finalizing',
    refusals: targets.length > 0 && stage === 'Finalizing' && store.bundleReplaced,
  };
}

function unspared({ status }: Observation['operation']): string[] {
  const config = configStageOf(status.stage);
  if (config === 'Before' || config === 'Issuing') return [];
  const { applied, etcdRestarted, certainReboots = [] } = status.caRotation;
  return applied
    .filter((each) => configStageOf(each.stage) === config && !each.spared && !each.rebooted)
    .map(({ machine }) => machine)
    .filter((name) => !etcdRestarted.includes(name) && !certainReboots.includes(name));
}
