import {
  type CaTarget,
  isRepair,
  OPERATION_STAGES,
  type OperationSpec,
  type OperationStage,
  type TrackName,
  tracksOf,
} from '../../api/v1alpha1/index.ts';
import { descriptorsOf } from './ca/targets/index.ts';

type Summaries = Readonly<Partial<Record<OperationStage, string>>>;

export type OpenStage = Exclude<OperationStage, 'Done'>;

/** The stages that an operation with these CAs passes through. Join secrets and a repair need only Accepting. */
export function openStages(spec: OperationSpec, cas: readonly CaTarget[]): OpenStage[] {
  const hasKeys = tracksOf(spec).includes('keys');
  const hasOverlap = hasKeys || cas.length > 0;
  const isNeeded: Partial<Record<OperationStage, boolean>> = {
    AwaitingCredentials: descriptorsOf(cas).some(({ handOff }) => handOff),
    Issuing: hasOverlap,
    Rewriting: hasKeys,
    Dropping: hasOverlap,
  };
  return OPERATION_STAGES.filter((stage) => stage !== 'Done').filter((stage) => isNeeded[stage] ?? true);
}

/** A summary of each stage, for each kind of secret and for a repair. */
const SUMMARIES: Readonly<Record<TrackName, Summaries>> = {
  ca: {
    Accepting: 'trust the new CAs',
    AwaitingCredentials: 'hand-off: you take the new talosconfig and kubeconfig',
    Issuing: 'issue with the new CAs',
    Dropping: 'stop trusting the old CAs',
  },
  repair: { Accepting: 'bring the nodes back to the bundle', Finalizing: 'store the report' },
  join: { Accepting: 'replace the join secrets' },
  keys: {
    Accepting: 'add the new keys for reading',
    Issuing: 'switch to the new keys',
    Rewriting: 'rewrite stored objects and renew tokens',
    Dropping: 'remove the old keys',
  },
};

const COMMON: Summaries = {
  Pending: 'check the cluster, then generate and store the new secrets',
  Finalizing: 'update the bundle, verify the old secrets are refused',
};

/** What an operation does in one of its stages. */
export function stageSummary(spec: OperationSpec, stage: OperationStage): string {
  return (
    (isRepair(spec) ? undefined : COMMON[stage]) ??
    tracksOf(spec)
      .flatMap((track) => SUMMARIES[track][stage] ?? [])
      .join(', ')
  );
}
