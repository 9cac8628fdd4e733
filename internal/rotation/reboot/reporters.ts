import { CA_TARGETS, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { descriptorsOf } from '../ca/targets/index.ts';
import { someNames } from '../names.ts';
import type { Draft } from '../notes.ts';
import { verdictOf, type WorkloadFacts } from '../workloads/verdict.ts';
import { mayReboot } from './need.ts';

/** Whether reboots wait for the storage after the API servers have switched to a new Kubernetes CA. */
export function needsStorageReports(operation: TalosOperation): boolean {
  const targets = targetsOfOperation(operation);
  const cas = descriptorsOf(CA_TARGETS.filter((name) => targets.includes(name)));
  const cutsPodsOff = cas.some(({ needs }) => needs.Issuing?.includes('stalePods'));
  return cutsPodsOff && mayReboot(cas) && !operation.spec.ignoreStorage?.includes('all');
}

/** Warns of the reporters that the rotation needs, but will not restart. */
export function reporterWarning({ spec }: TalosOperation, workloads: readonly WorkloadFacts[]): Draft {
  const left = workloads.filter((each) => each.system === 'storage' && verdictOf(spec, each).verdict !== 'restart');
  return (
    left.length > 0 &&
    `Ichor will not restart ${someNames(left.map(({ owner }) => owner))}. Unless you do, the storage's health may be unknown from Issuing on, which blocks the reboots of Dropping.`
  );
}
