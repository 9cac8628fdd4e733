import { Code, ConnectError, type HandlerContext, type ServiceImpl } from '@connectrpc/connect';
import { type CommandText, REQUESTED_BY_ANNOTATION, type TalosOperation } from '../../api/v1alpha1/index.ts';
import type { Clock } from '../../pkg/clock/index.ts';
import { messageOf } from '../../pkg/errors/index.ts';
import { PointOfNoReturnSchema } from '../../proto/generated/ichor/v1/plan_pb.ts';
import type { RotationService } from '../../proto/generated/ichor/v1/service_pb.ts';
import type { Connections } from '../engine/index.ts';
import { abortability } from '../operations/abortability.ts';
import { auditUserAction, DELETED, USER_ABORT } from '../operations/audit.ts';
import { createClusterView } from '../operations/cluster-view.ts';
import { requestDeletion } from '../operations/delete.ts';
import { OperationError } from '../operations/error.ts';
import { type Fleet, newestFirst } from '../operations/fleet/fleet.ts';
import { confirmDownload, downloadCredentials } from '../operations/handoff/download.ts';
import type { HandoffOptions } from '../operations/handoff/handoff.ts';
import { findOperation, operationName } from '../operations/operations.ts';
import { setOperationPaused } from '../operations/pause.ts';
import { planRotation } from '../operations/plan/plan.ts';
import { whileDeclared, withUnreadSource } from '../operations/recovery/declaration.ts';
import { clearLeftovers } from '../operations/recovery/leftovers.ts';
import { createReport } from '../operations/report/report.ts';
import { startOperation } from '../operations/start.ts';
import { commandLine } from '../store/command-line.ts';
import type { Logger } from '../telemetry/index.ts';
import { orAborted } from './aborted.ts';
import type { Caller } from './access/access.ts';
import { type Admitted, allowedMethods, createGate, type Gate, identify, readBundle } from './access/gate.ts';
import { RIGHTS } from './access/rights.ts';
import { accessNotes, clientNotes } from './clients.ts';
import { promptly } from './hand-off.ts';
import { createSlots, type Slots } from './limits.ts';
import { clusterMessage, detailedCluster, operationMessage, operationResponse, policyMessage } from './messages.ts';
import { checkReviewed, planResponse, requestOf, staleCopyNotes } from './plan.ts';
import { resourceMessage } from './resource.ts';
import { requestWithSource } from './source.ts';
import { watchCluster, watchClusters, watchOperation } from './watch.ts';

export interface ServiceOptions {
  readonly fleet: Fleet;
  readonly connections: Connections;
  readonly clock: Clock;
  readonly log: Logger;
  readonly version: string;
  /** The shortened settle time of a rehearsal, for plans. */
  readonly settleMs?: number | undefined;
}

type Service = ServiceImpl<typeof RotationService>;

interface Shared extends Omit<ServiceOptions, 'fleet'> {
  readonly gate: Gate;
  /** Limits the concurrent calls that contact the nodes or sign something. */
  readonly slowCalls: Slots;
}

/** How long a hand-off waits for an API server. The CLI waits ten minutes, which is too long for a request. */
const HANDOFF_MS = 60_000;

/** Each handler checks access, calls a use case and converts the result. */
export function createService({ fleet, ...options }: ServiceOptions): Service {
  const gate = createGate(fleet);
  const shared = { ...options, gate, slowCalls: createSlots('calls in progress', { total: 16, perUser: 4 }) };
  return {
    getSession: async (_, context) => ({
      user: (await identify(context)).name,
      store: fleet.kind,
      version: options.version,
    }),
    ...reading(shared),
    ...watching(shared),
    ...lifecycle(shared),
    ...confirmations(shared),
  };
}

function reading({ gate, clock, version, slowCalls }: Shared) {
  return {
    async listClusters({ namespace }, context) {
      const { list } = await gate.admitToList(namespace, context, 'list');
      return { clusters: (await list()).map(clusterMessage) };
    },
    async getCluster(request, context) {
      const { cluster } = await gate.admit(request, context, { verb: 'get', resource: 'talosclusters' });
      return {
        cluster: detailedCluster(await cluster.overview(), cluster.selection),
        nodes: [...(await cluster.nodes())],
      };
    },
    async listPolicies({ namespace }, context) {
      return { policies: (await gate.listPolicies(namespace, context)).map(policyMessage) };
    },
    async getPermissions(request, context) {
      const name = request.name || undefined;
      const call = await gate.admit({ ...request, name }, context, { verb: 'get', resource: 'talosclusters' });
      return { methods: await allowedMethods(call, name) };
    },
    async listOperations(request, context) {
      const { cluster } = await gate.admit(request, context, { verb: 'list' });
      const [operations, stop] = await Promise.all([cluster.store.listOperations(), cluster.stop()]);
      return { operations: operations.toSorted(newestFirst).map((each) => operationMessage(cluster, each, stop)) };
    },
    async getOperation(request, context) {
      const { cluster } = await gate.admit(request, context, { verb: 'get' });
      const operation = await orAborted(cluster, request.name, findOperation(cluster.store, request.name));
      const resource = resourceMessage(await cluster.stored(operation));
      return { ...(await operationResponse(cluster, operation)), resource };
    },
    async getReport(request, context) {
      const { caller, cluster } = await gate.admit(request, context, { verb: 'get' });
      using _slot = slowCalls.take(caller.name);
      const title = [cluster.namespace, cluster.cluster].filter(Boolean).join('/');
      return await createReport(
        { store: cluster.store, clock },
        { name: request.name, cluster: title, ichorVersion: version },
      );
    },
  } satisfies Partial<Service>;
}

function watching({ gate, clock }: Shared) {
  const streams = createSlots('open streams', { total: 64, perUser: 16 });
  function takeSlot(caller: Caller, { signal }: HandlerContext): Disposable {
    signal.throwIfAborted();
    const slot = streams.take(caller.name);
    // Free the slot on disconnect, because a generator that is suspended at a yield then never runs its cleanup.
    signal.addEventListener('abort', () => slot[Symbol.dispose]());
    return slot;
  }
  return {
    async *watchClusters({ namespace }, context) {
      const { caller, list } = await gate.admitToList(namespace, context, 'watch');
      using _slot = takeSlot(caller, context);
      yield* watchClusters(list, { clock, signal: context.signal });
    },
    async *watchCluster(request, context) {
      const { caller, cluster } = await gate.admit(
        request,
        context,
        { verb: 'watch', resource: 'talosclusters' },
        { verb: 'watch' },
      );
      using _slot = takeSlot(caller, context);
      yield* watchCluster(cluster, { clock, signal: context.signal });
    },
    async *watchOperation(request, context) {
      const { caller, cluster } = await gate.admit(request, context, { verb: 'watch' });
      using _slot = takeSlot(caller, context);
      yield* watchOperation(cluster, request.name, { clock, signal: context.signal });
    },
  } satisfies Partial<Service>;
}

function lifecycle(shared: Shared) {
  const { gate, settleMs } = shared;
  return {
    async planOperation(request, context) {
      const call = await gate.admit(request, context, RIGHTS.PlanOperation);
      using live = connect(shared, call, context);
      const plan = await planRotation(
        live,
        await requestWithSource(call, requestOf(request, settleMs), request, live.clock),
        { isThorough: false, signal: context.signal },
      );
      return planResponse(
        plan,
        [
          ...accessNotes(plan.observation.access),
          ...clientNotes(plan.clients),
          ...(await call.cluster.staleCopies()).flatMap(staleCopyNotes),
        ],
        call.cluster,
        await live.view.identity().catch(() => undefined),
      );
    },
    async createOperation(request, context) {
      const call = await gate.admit(request, context, RIGHTS.CreateOperation);
      using live = connect(shared, call, context);
      const given = requestOf(request, settleMs);
      for (const line of await clearLeftovers(live.store, given.rotation?.compromised)) shared.log.warn(line);
      const name = operationName(
        live.clock.now(),
        given.command,
        request.namespace === '' ? undefined : request.cluster,
      );
      const asked = await requestWithSource(call, given, request, live.clock).catch((error: unknown) => {
        const isInvalid = error instanceof ConnectError || (error instanceof OperationError && error.exit === 'usage');
        if (isInvalid) throw error;
        return whileDeclared(live, withUnreadSource(given), name, () => Promise.reject(error));
      });
      const operation = await whileDeclared(live, asked, name, async () => {
        const plan = await planRotation(live, asked);
        checkReviewed(plan.value, request);
        return call.cluster.start(() =>
          startOperation(live.store, plan, name, { [REQUESTED_BY_ANNOTATION]: call.caller.name }),
        );
      });
      return record(shared, call, operation, 'started the operation');
    },
    async pauseOperation(request, context) {
      const call = await gate.admit(request, context, RIGHTS.PauseOperation);
      const operation = await setPaused(shared, call, request.name, true);
      return record(shared, call, operation, 'paused the operation');
    },
    async continueOperation(request, context) {
      const call = await gate.admit(request, context, RIGHTS.ContinueOperation);
      const operation = await setPaused(shared, call, request.name, false);
      await call.cluster.resume(request.name);
      return record(shared, call, operation, 'resumed the operation');
    },
    async deleteOperation(request, context) {
      const call = await gate.admit(request, context, RIGHTS.DeleteOperation);
      const { store } = call.cluster;
      const operation = await findOperation(store, request.name);
      // Apply the limit on slow calls only to a cluster directory, because only there does a delete contact the nodes.
      using _slot = store.directory === undefined ? undefined : shared.slowCalls.take(call.caller.name);
      const outcome = await deleteUnlessTooLate(shared, store, operation);
      await record(shared, call, operation, DELETED, USER_ABORT);
      if (outcome === 'marked') await call.cluster.resume(request.name);
      return {};
    },
  } satisfies Partial<Service>;
}

function confirmations(shared: Shared) {
  const { gate, log } = shared;
  return {
    async getCredentials(request, context) {
      const { caller, cluster } = await gate.admit(request, context, { verb: 'get' });
      const { namespace, name } = request;
      await caller.authorize(readBundle(cluster));
      using live = connect(shared, { caller, cluster }, context);
      const operation = await findOperation(cluster.store, name);
      const { texts, tried, token } = await promptly(cluster, operation, live, (options) =>
        downloadCredentials(options, operation, caller.name),
      );
      log.info('user downloaded admin credentials', {
        user: caller.name,
        namespace,
        cluster: request.cluster,
        operation: name,
      });
      return { ...texts, verified: [...tried], handoffToken: token };
    },
    async acknowledgeCredentials(request, context) {
      const call = await gate.admit(request, context, RIGHTS.AcknowledgeCredentials);
      const { store, files } = call.cluster;
      using live = connect(shared, call, context);
      const waiting = await findOperation(store, request.name);
      const commandText: CommandText = (args) => commandLine(args, call.cluster.selection(args.join(' ')));
      const operation = await promptly(call.cluster, waiting, live, (options) =>
        confirmDownload(options, waiting, { token: request.handoffToken, user: call.caller.name, files, commandText }),
      );
      await call.cluster.resume(request.name);
      return record(shared, call, operation, 'acknowledged the new credentials');
    },
    async approveKeyRevision(request, context) {
      const { caller, cluster } = await gate.admit(request, context, RIGHTS.ApproveKeyRevision);
      const { namespace, name, revision } = request;
      await cluster.approve(name, revision, caller.name);
      log.info('user approved a key revision', { user: caller.name, namespace, policy: name, revision });
      return {};
    },
  } satisfies Partial<Service>;
}

/** Opens connections to a cluster's nodes for one call. */
function connect(
  { slowCalls, connections, clock, log }: Shared,
  { caller, cluster: { store } }: Admitted,
  context: HandlerContext,
): HandoffOptions & Disposable {
  const stack = new DisposableStack();
  stack.use(slowCalls.take(caller.name));
  const view = stack.use(createClusterView({ store, connections, clock }));
  const signal = AbortSignal.any([context.signal, AbortSignal.timeout(HANDOFF_MS)]);
  return {
    store,
    view,
    clock,
    signal,
    say: (line) => log.warn(line),
    [Symbol.dispose]: () => stack.dispose(),
  };
}

/** Audits a change. The change has happened, so a failed audit write is logged and does not fail the call. */
async function record(
  { clock, log }: Shared,
  { caller, cluster }: Admitted,
  operation: TalosOperation,
  action: string,
  effect?: typeof USER_ABORT,
): ReturnType<typeof operationResponse> {
  const fields = {
    user: caller.name,
    namespace: cluster.namespace,
    cluster: cluster.cluster,
    operation: operation.metadata.name,
  };
  log.info(`user ${action}`, fields);
  await auditUserAction({ store: cluster.store, clock }, operation, `${caller.name} ${action}`, effect).catch(
    (error: unknown) => log.warn('cannot write the audit trail', { ...fields, error: messageOf(error) }),
  );
  return operationResponse(cluster, operation);
}

async function setPaused(
  { connections, clock }: Shared,
  { cluster: { store } }: Admitted,
  name: string,
  paused: boolean,
): Promise<TalosOperation> {
  using view = createClusterView({ store, connections, clock });
  return await setOperationPaused({ store, view, clock }, name, { paused });
}

async function deleteUnlessTooLate(
  { connections, clock }: Shared,
  store: HandoffOptions['store'],
  operation: TalosOperation,
): ReturnType<typeof requestDeletion> {
  using view = createClusterView({ store, connections, clock });
  const { name } = operation.metadata;
  try {
    return await requestDeletion({ store, view, clock }, name);
  } catch (error) {
    if (!(error instanceof OperationError) || error.exit !== 'refused') throw error;
    const { stage, why } = await abortability(await findOperation(store, name), store.directory ? view : undefined);
    const details = [{ desc: PointOfNoReturnSchema, value: { stage, why } }];
    throw new ConnectError(error.message, Code.FailedPrecondition, undefined, details);
  }
}
