import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { isKubeError, type KubeClient, listWorkloadPods, readWorkload, wantedPods } from '../../../pkg/kube/index.ts';
import { type OperationMoment, wallTime } from '../../rotation/wall-time.ts';
import { isSkippedBy } from '../../rotation/workloads/names.ts';
import { isSkippedIn } from '../../rotation/workloads/skip.ts';
import { declaredBy } from './declared.ts';
import { parseOwner } from './owner.ts';
import type { RestartRequests } from './requests.ts';
import { whyStalled } from './stalls.ts';
import type { EvictionProgress } from './subject.ts';

// Only one workload is down at a time. Its name is in the status, because once its old pods are gone nothing else would
// tell a new process that it has not come back.

/** The workload whose last ready pod Ichor stopped most recently, and when. */
export interface Stopped {
  readonly owner: string;
  readonly at: number;
}

/** After this time, restarts that take nothing down no longer queue behind a workload that is down. */
const RETURN_MS = 120_000;

/** The workload that the operation stopped last, unless the owner has skipped it or this process saw it come back. */
export function lastStopped({ spec, status }: TalosOperation, requests: RestartRequests): Stopped | undefined {
  const last = status.caRotation.stoppedWorkload;
  if (last === undefined || isSkippedBy(spec.skipWorkloads, last.owner)) return undefined;
  const [at, request] = [Date.parse(last.at), requests.get(last.owner)];
  const isBack = request?.isFinished && (request.evictedAt ?? request.at) >= at;
  return isBack ? undefined : { owner: last.owner, at };
}

/** What keeps the next workload from going down. `isRestarting` covers the moment before the old pod stops. */
export async function turnAfter(
  client: KubeClient,
  { owner, at }: Stopped,
  moment: OperationMoment & { readonly operation?: TalosOperation | undefined },
  isRestarting: boolean,
): Promise<Pick<EvictionProgress, 'heldBy' | 'waitsFor'>> {
  const { now } = moment;
  if (isRestarting && now - at < RETURN_MS) return { waitsFor: owner };
  const name = parseOwner(owner);
  const object = await readWorkload(client, name).catch((error: unknown) => {
    if (!isKubeError(error, 'not-found')) throw error;
  });
  if (
    object === undefined ||
    wantedPods(name.kind, object) === 0 ||
    isSkippedIn(moment.operation, declaredBy(object).flags)
  )
    return {};
  const pods = await listWorkloadPods(client, name, object);
  if (!isRestarting && pods.some(({ isReady }) => isReady)) return {};
  const cause = whyStalled(object, pods, wallTime(moment));
  if (cause === undefined && now - at < RETURN_MS) return { waitsFor: owner };
  return { waitsFor: owner, heldBy: `${owner} has not come back${cause ? `: ${cause}` : ''}` };
}
