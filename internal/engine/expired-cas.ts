import {
  type CaTarget,
  isAtLeast,
  isRepair,
  type OperationStage,
  type TalosOperation,
} from '../../api/v1alpha1/index.ts';
import { caOf } from '../../pkg/bundle/index.ts';
import { readHistory } from '../store/cluster-history.ts';
import type { ClusterState, EngineStore } from './ports.ts';

/**
 * The CAs whose expiry takes the Kubernetes API down. With an expired aggregator CA, an ordinary rotation still works.
 */
const VITAL: readonly CaTarget[] = ['kubernetes', 'etcd'];

/** The Kubernetes and etcd CAs of the bundle that have expired, and that no rotation is replacing. */
export function expiredCas({ bundle, record }: ClusterState, now: number): CaTarget[] {
  return VITAL.filter((target) => !record?.targets[target] && caOf(bundle, target).certificate.notAfter <= now);
}

/** What the history and the audit log call the replacement of an expired CA. */
export const EXPIRED_CA = 'expired-ca';

/** Whether an expired CA was replaced in the bundle after this rotation began. A repair may then interrupt it. */
export async function outlivedCa(store: EngineStore, { metadata, spec, status }: TalosOperation): Promise<boolean> {
  if (isRepair(spec) || status.phase === 'Completed') return false;
  const since = Date.parse(metadata.creationTimestamp);
  return (await readHistory(store)).changes.some(
    (each) => each.operation === EXPIRED_CA && Date.parse(each.startedAt) >= since,
  );
}

/** Says when these CAs expired, for example `the etcd CA expired at 2027-01-10T00:00:00.000Z`. */
export function expiryText({ bundle }: ClusterState, targets: readonly CaTarget[]): string {
  const when = (target: CaTarget): string => new Date(caOf(bundle, target).certificate.notAfter).toISOString();
  return targets.map((target) => `the ${target} CA expired at ${when(target)}`).join(', and ');
}

/** The arguments of the ichor command that replaces these expired CAs. */
export function replacingWords(targets: readonly CaTarget[]): string {
  return `cluster rotate --only ${targets.join()}`;
}

/**
 * Prefixes the message of a Kubernetes API failure with its cause, if a CA that the nodes still issue with has expired.
 */
export function withExpiry(state: ClusterState, stage: OperationStage, now: number, failure: string): string {
  const expired = expiredCas(state, now);
  if (expired.length > 0)
    return `${expiryText(state, expired)} (to replace it, run ichor ${replacingWords(expired)}): ${failure}`;
  const late = isAtLeast(stage, 'Issuing') ? [] : expiredCas({ ...state, record: undefined }, now);
  return late.length === 0 ? failure : `${expiryText(state, late)}, before this rotation replaced it: ${failure}`;
}
