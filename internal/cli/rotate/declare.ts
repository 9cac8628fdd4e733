import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { type ClusterView, createClusterView } from '../../operations/cluster-view.ts';
import { openResponse, operationName, operationUnderWay } from '../../operations/operations.ts';
import {
  declareRequest,
  recordedLines,
  unansweredLines,
  withUnreadSource,
} from '../../operations/recovery/declaration.ts';
import { clearLeftovers, overlookLocked } from '../../operations/recovery/leftovers.ts';
import type { RotationRequest } from '../../operations/request.ts';
import { withImpliedTargets } from '../../operations/resume.ts';
import { hasTimedOut } from '../../operations/timed-out.ts';
import { leakedTargets } from '../../rotation/leaks.ts';
import type { ClusterStore } from '../../store/index.ts';
import { CliError, explainError } from '../cli-error.ts';
import { flag, type Invocation, text } from '../command.ts';
import { clusterIdentity } from '../confirm.ts';
import { expectedName, type OpenedTarget, openTarget } from '../open-target.ts';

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
  else if (rotation?.compromised) for (const line of await overlookLocked(store)) output.say(line);
}

/** Records the leak, if the request declares one. Returns a function that throws a later refusal of the request. */
export async function declare(
  { environment: { clock }, output }: Invocation,
  { cluster: { store }, view, request }: Starting,
  name: string,
): Promise<(error: unknown) => never> {
  const recorded = await declareRequest({ store, view, clock }, request, name);
  if (recorded !== undefined) output.say(recordedLines(recorded).join('\n'));
  return (error) => {
    if (recorded === undefined) throw error;
    output.say(unansweredLines(recorded, store).join('\n'));
    const { exit, message, advice } = explainError(error);
    throw new CliError(exit, message, [advice ?? [], 'The leak stays recorded.'].flat().join('\n'), error);
  };
}

/** Records the leak of a request that failed before the user could confirm it, and throws its error. */
export async function declareAndThrow(invocation: Invocation, starting: Starting, error: unknown): Promise<never> {
  const { options, environment } = invocation;
  const { cluster, request: asked } = starting;
  if (!asked.rotation?.compromised || flag(options, 'dryRun')) throw error;
  if (environment.interrupted.aborted && !hasTimedOut(environment.interrupted)) throw error;
  // A request that would only resume a response declares nothing new.
  const response = await openResponse(cluster.store);
  if (response !== undefined && !widensLeak(asked, response)) throw error;
  const lacksSource = text(options, 'to') !== undefined && asked.source === undefined;
  const request = lacksSource
    ? withUnreadSource(asked)
    : withImpliedTargets(asked, await operationUnderWay(cluster.store), undefined);
  if (request.targets === undefined || !(await isLeakHere(invocation, starting))) throw error;
  const name = newOperationName(starting, environment.clock.now());
  const refuse = await declare(invocation, { ...starting, request }, name);
  return refuse(error);
}

/** As {@link declareAndThrow}, if another process has locked the directory. The list of leaks needs no lock. */
export async function declareIfLocked(
  invocation: Invocation,
  request: RotationRequest,
  error: unknown,
): Promise<never> {
  if (!request.rotation?.compromised || !(error instanceof CliError && error.exit === 'locked')) throw error;
  const { environment } = invocation;
  await using cluster = await openTarget(invocation, { bundle: true });
  using view = createClusterView({
    store: cluster.store,
    connections: await environment.connections(),
    clock: environment.clock,
  });
  return await declareAndThrow(invocation, { cluster, view, request }, error);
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
