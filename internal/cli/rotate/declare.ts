import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { ClusterView } from '../../operations/cluster-view.ts';
import { operationName } from '../../operations/operations.ts';
import { declareRequest } from '../../operations/recovery/declaration.ts';
import { clearLeftovers } from '../../operations/recovery/leftovers.ts';
import type { RotationRequest } from '../../operations/request.ts';
import { leakedTargets } from '../../rotation/leaks.ts';
import type { ClusterStore } from '../../store/index.ts';
import { flag, type Invocation, text } from '../command.ts';
import { clusterIdentity } from '../confirm.ts';
import { expectedName, type OpenedTarget } from '../open-target.ts';

/** A rotation that the user has asked for. */
export interface Starting {
  readonly cluster: OpenedTarget;
  readonly view: ClusterView;
  readonly request: RotationRequest;
}

/** The name of the operation that a request creates. */
export function newOperationName({ cluster, request }: Starting, now: number): string {
  return operationName(now, request.command, cluster.kind === 'controller' ? cluster.store.name : undefined);
}

/** Removes the leftovers that would stop a request. A dry run changes nothing. */
export async function clearTheWay(
  { options, output }: Invocation,
  store: ClusterStore,
  { rotation }: RotationRequest,
): Promise<void> {
  if (!flag(options, 'dryRun')) for (const line of await clearLeftovers(store, rotation?.compromised)) output.say(line);
}

/** Records the leak, if the request declares one. */
export async function declare(
  { environment: { clock }, output }: Invocation,
  { cluster: { store }, view, request }: Starting,
  name: string,
): Promise<void> {
  if (await declareRequest({ store, view, clock }, request, name))
    output.say('Recorded the leak. The status reports it until the secrets are replaced.');
}

/** Records the leak of a request that failed before the user could confirm it, and throws its error. */
export async function declareAndThrow(invocation: Invocation, starting: Starting, error: unknown): Promise<never> {
  const { options, environment } = invocation;
  const { targets, source } = starting.request;
  const isComplete = targets !== undefined && (text(options, 'to') === undefined || source !== undefined);
  if (
    isComplete &&
    !flag(options, 'dryRun') &&
    !environment.interrupted.aborted &&
    (await isLeakHere(invocation, starting))
  )
    await declare(invocation, starting, newOperationName(starting, environment.clock.now()));
  throw error;
}

/** A recorded leak cannot be taken back, so NAME must match. The stored name decides while the cluster is down. */
async function isLeakHere(invocation: Invocation, { cluster, view, request }: Starting): Promise<boolean> {
  if (!request.rotation?.compromised) return false;
  const name = expectedName(cluster, invocation);
  return name === undefined || name === (await clusterIdentity(cluster, view)).name;
}

/** Whether a request names a secret that the response in progress has not declared as leaked. */
export function widensLeak({ targets = [] }: RotationRequest, response: TalosOperation): boolean {
  const declared = leakedTargets(targetsOfOperation(response));
  return targets.some((target) => !declared.includes(target));
}
