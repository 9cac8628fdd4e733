import { isDeepStrictEqual } from 'node:util';
import type { PolicyClusterStatus } from '../../../api/v1alpha1/resources/index.ts';
import { writeReport } from '../../operations/policy/pair-objects.ts';
import { derivedRevision, type ObservedCluster, pairLeaks, unpublishedLeaks } from '../../policy/index.ts';
import { openKubernetesStore } from '../../store/kubernetes/index.ts';
import { addLeaks } from '../../store/leaked-secrets.ts';
import type { ControllerContext } from '../context.ts';
import type { ObservedPolicy } from './observe.ts';

/** Publishes a cluster's role, keys and rotation progress, for the other cluster of its pair to read. */
export async function publishReport(
  { client }: ControllerContext,
  observed: ObservedPolicy,
  status: PolicyClusterStatus,
): Promise<void> {
  const cluster = observed.clusters.find(({ name }) => name === status.name);
  const side = cluster?.side;
  if (side === undefined || status.pair === undefined) return;
  const { revision, phase, checkValue } = status.pair;
  const before = observed.reports.find(({ member }) => member === side.member);
  const keys = cluster?.keys;
  const leaked = unpublishedLeaks(observed).toSorted((a, b) => a.fingerprint.localeCompare(b.fingerprint));
  const facts = {
    ...side,
    activeRevision: derivedRevision(status),
    revision,
    ...(phase && { phase }),
    ...(checkValue && { checkValue }),
    ...(keys && { keys }),
    ...(leaked.length > 0 && { leaked }),
  };
  if (isDeepStrictEqual(before, { ...facts, changedAt: before?.changedAt })) return;
  // Make the timestamp later than that of the previous report, even if the clock went back.
  const changedAt = new Date(Math.max(observed.now, before ? Date.parse(before.changedAt) + 1 : 0)).toISOString();
  await writeReport(client, observed.policy.metadata, { ...facts, changedAt });
}

/** Copies the pair's leaked secrets to this cluster's list, so that both clusters report the shared key as exposed. */
export async function adoptLeaks(
  { management }: ControllerContext,
  observed: ObservedPolicy,
  { name, leaked }: ObservedCluster,
): Promise<void> {
  if (leaked === undefined) return;
  const missing = pairLeaks(observed).filter((entry) => !leaked.some((each) => each.fingerprint === entry.fingerprint));
  await addLeaks(openKubernetesStore(management, { namespace: observed.policy.metadata.namespace, name }), missing);
}
