import {
  isRepair,
  type OperationSpec,
  type OperationStage,
  type TrackName,
  tracksOf,
} from '../../api/v1alpha1/index.ts';
import { descriptorsOf } from './ca/targets/index.ts';

type Summaries = Readonly<Partial<Record<OperationStage, string>>>;

/** What each track does in each stage of a combined rotation. */
const SUMMARIES: Readonly<Record<TrackName, Summaries>> = {
  ca: {
    Accepting: 'trust the new CAs',
    AwaitingCredentials: 'you switch to the new talosconfig and kubeconfig',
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
  Finalizing: 'update the bundle and verify that the old secrets are refused',
};

/** What a combined rotation does in a stage. Empty for a stage that it skips. */
export function stageSummary(spec: OperationSpec, stage: OperationStage): string {
  const handsOff = descriptorsOf(spec.caRotation?.targets ?? []).some(({ handOff }) => handOff);
  if (stage === 'AwaitingCredentials' && !handsOff) return '';
  return (
    (isRepair(spec) ? undefined : COMMON[stage]) ??
    tracksOf(spec)
      .flatMap((track) => SUMMARIES[track][stage] ?? [])
      .join(', ')
  );
}
