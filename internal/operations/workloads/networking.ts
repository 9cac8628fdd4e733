import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { groupPodOwners, mayPredate, type PodGroup, type PodObject, tokenLifetimes } from '../../../pkg/kube/index.ts';
import { messageOf } from '../../engine/unknown.ts';
import { ownerText } from '../../engine/workloads/owner.ts';
import { rootCaFinalAt } from '../../rotation/ca/stages/root-ca-bundle.ts';
import { workloadsLeft } from '../../rotation/keys/broken-workloads.ts';
import { isCoveredBy } from '../../rotation/workloads/verdict.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { latestOf, ownersWithOldCa } from '../stale-workloads.ts';

/**
 * One line for each networking workload that a completed rotation left with a CA or token that no longer works. It may
 * have copied them at its start, and new pods would then get no network. Pods are listed only if something was left.
 */
export async function deadNetworking({ store, view }: Pick<ClusterContext, 'store' | 'view'>): Promise<string[]> {
  const done = (await store.listOperations()).filter(({ status }) => status.stage === 'Done');
  const ca = latestOf(done.filter(({ status }) => status.caRotation.targets.includes('kubernetes')));
  const key = latestOf(done.filter(({ status }) => status.keyRotation?.signingSince !== undefined));
  const [withCa, withKey] = [Boolean(ca?.status.caRotation.staleWorkloads?.total), key && mayHaveLeftTokens(key)];
  if (!withCa && !withKey) return [];
  try {
    const found = await view.session.anyKube(await view.controlPlanes(), async (client) => ({
      'the Kubernetes CA':
        ca && withCa ? (await ownersWithOldCa(client, ca)).filter((each) => isKnownOld(each, ca)) : [],
      'the service-account key': key && withKey ? await groupPodOwners(client, {}, (pod) => hasOldToken(pod, key)) : [],
    }));
    return Object.entries(found).flatMap(([secret, groups]) =>
      groups
        .filter(({ system }) => system === 'network')
        .map((each) => `networking may fail: ${ownerText(each)} has not restarted since ${secret} was replaced`),
    );
  } catch (error) {
    return [`cannot check whether networking has restarted since the last rotation: ${messageOf(error)}`];
  }
}

/** A copy of the store that missed Issuing does not know when pods got the new CA, only that it was after the start. */
function isKnownOld({ oldestStartAt }: PodGroup, operation: TalosOperation): boolean {
  return rootCaFinalAt(operation) !== undefined || oldestStartAt < Date.parse(operation.metadata.creationTimestamp);
}

function mayHaveLeftTokens({ spec, status }: TalosOperation): boolean {
  return (
    !isCoveredBy(spec.restartWorkloads, { system: 'network' }) || workloadsLeft(status.keyRotation ?? {}).length > 0
  );
}

/** `signingSince` is by the cluster's clock, so it needs no allowance for skew. An excluded node is reported itself. */
function hasOldToken(pod: PodObject, { spec, status }: TalosOperation): boolean {
  if (tokenLifetimes(pod).length === 0 || spec.excludeNodes?.includes(pod.spec.nodeName ?? '')) return false;
  return mayPredate(pod, Date.parse(status.keyRotation?.signingSince ?? ''), 0);
}
