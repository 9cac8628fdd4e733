import { isRepair, type OperationSpec, type Reason, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import type { Reconciled } from '../../engine/index.ts';
import { isApproved } from '../../rotation/approved-nodes.ts';
import { DEFAULT_SETTINGS } from '../../rotation/context.ts';
import { needingReboot } from '../../rotation/repair/drift.ts';
import { repairOf } from '../../rotation/repair/model.ts';
import { secretObjection } from '../../rotation/repair/objections.ts';
import { firstStep, isUnfinished } from '../../rotation/repair/plan.ts';
import { contextOf } from '../../rotation/tracks.ts';
import { createSilentLogger } from '../../telemetry/index.ts';
import { foreignClaim } from '../claim.ts';
import { createClusterView } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { changeSpec, hasUnfinishedRotation, operationUnderWay } from '../operations.ts';
import { driveOperation } from '../run.ts';
import { startOperation } from '../start.ts';
import { type Approval, approvalAdvice, unapprovedText, withApprovals } from './approval.ts';
import { type ConfigPorts, type DriftReport, inspectDrift, REPAIR } from './inspect.ts';

/** The user's choices for `ichor config apply`. */
export interface ApplyRequest {
  /** Allows sending the current keys to nodes that authenticate with a retired Talos CA. It is never stored. */
  readonly trustRetiredCa: boolean;
  readonly spec: Pick<OperationSpec, 'repair' | 'evacuationHook' | 'excludeNodes'>;
  /** The nodes that `--approve-node` names. */
  readonly approved?: readonly string[] | undefined;
  /** Who claims the cluster. */
  readonly owner: string;
}

/** What a repair would do. */
export interface ApplyPlan extends DriftReport, Approval {
  /** The repair to resume. */
  readonly underWay: TalosOperation | undefined;
  /** The first step; absent if there is nothing to do. */
  readonly next: string | undefined;
  /** Why it cannot start. */
  readonly blocked: OperationError | undefined;
}

/** Finds the drift and checks that it can be repaired. Changes nothing. Errors: `refused` during a rotation. */
export async function planConfigApply(ports: ConfigPorts, request: ApplyRequest): Promise<ApplyPlan> {
  const underWay = await operationUnderWay(ports.store);
  if (underWay === undefined ? await hasUnfinishedRotation(ports.store) : !isRepair(underWay.spec)) {
    throw new OperationError('refused', 'a rotation is in progress', 'Finish it or abort it first.');
  }
  const elsewhere = await rotationElsewhere(ports, request.owner);
  if (elsewhere !== undefined) throw refused(elsewhere);
  const found = await inspectDrift(ports, { ...REPAIR, ...request.spec });
  const { spec, unapproved } = withApprovals(found.observation, request.approved ?? [], underWay?.spec);
  const report = {
    ...found,
    observation: { ...found.observation, operation: { ...found.observation.operation, spec } },
  };
  const step = firstStep(report.observation);
  const isResumed = underWay !== undefined || isUnfinished(report.observation);
  const isBlocked = step !== undefined && (step.reason === 'RepairRefused' || (step.kind !== 'act' && !isResumed));
  const strangers = report.observation.machines.filter((node) => !isApproved(report.observation, node));
  // An unapproved worker is skipped, as long as there is something else to do.
  const needsApproval = strangers.length > (step === undefined && !isResumed ? 0 : unapproved.length);
  return {
    ...report,
    ...{ spec, unapproved, underWay },
    next: isResumed ? `resuming ${underWay?.metadata.name ?? 'an earlier repair'}` : step?.message,
    blocked: needsApproval
      ? refused(unapprovedText(strangers), approvalAdvice(strangers.map(({ name }) => name)))
      : isBlocked
        ? refused(step.message)
        : objection(report, request),
  };
}

async function rotationElsewhere(ports: ConfigPorts, owner: string): Promise<string | undefined> {
  using view = createClusterView(ports);
  try {
    return await view.session.anyKube(await view.controlPlanes(), (client) =>
      foreignClaim(client, owner, ports.clock.now()),
    );
  } catch {
    // The repair may be what brings the Kubernetes API back.
    return undefined;
  }
}

function objection(report: DriftReport, request: ApplyRequest): OperationError | undefined {
  const [unread] = repairOf(report).unread;
  if (unread !== undefined) return refused(unread.join(': '));
  const found = secretObjection(contextOf(report.observation));
  if (found !== undefined) return refused(found.problem, found.advice);
  const onRetiredCa = report.observation.machines
    .filter((node) => report.onRetiredCa.includes(node.name) && isApproved(report.observation, node))
    .map(({ name }) => name);
  if (onRetiredCa.length === 0 || request.trustRetiredCa) return undefined;
  return refused(
    `only a retired Talos CA authenticates ${onRetiredCa.join(', ')}`,
    "Anyone with that CA's key could pose as such a node and receive the current keys. If the key leaked, reset the node. " +
      'Otherwise use --trust-retired-ca.',
  );
}

function refused(problem: string, advice: string = ''): OperationError {
  return new OperationError('refused', problem, `${advice} Nothing was changed.`.trim());
}

/** How a repair is run. The name and annotations are for a new operation. */
export interface RepairRun {
  readonly name: string;
  readonly annotations: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
  readonly show: (reconciled: Reconciled) => void;
}

/**
 * Starts or resumes a repair, and runs it in this process. The caller holds the cluster's lock, and has a plan that is
 * not blocked.
 *
 * @returns the control planes whose reboot was skipped, or `undefined` if the operation was aborted
 */
export async function applyConfigs(
  ports: ConfigPorts,
  { trustRetiredCa, spec: asked, owner }: ApplyRequest,
  { underWay, spec }: ApplyPlan,
  { name: newName, annotations, signal, show }: RepairRun,
): Promise<string[] | undefined> {
  const { store, clock } = ports;
  const retired = trustRetiredCa ? await store.readArchive() : [];
  const { metadata } = await (underWay
    ? changeSpec(store, underWay.metadata.name, {
        ...asked,
        repair: spec.repair,
        ...(spec.excludeNodes && { excludeNodes: spec.excludeNodes }),
      })
    : startOperation(store, { spec, blocked: undefined }, newName, annotations));
  const isStuck = watchProgress(clock);
  function onLook(reconciled: Reconciled): boolean {
    show(reconciled);
    return reconciled.decision.reason === 'RepairRefused' || isStuck(reconciled);
  }
  const { end, operation, observation } = await driveOperation(
    { ports: { ...ports, retired }, settings: DEFAULT_SETTINGS, log: createSilentLogger(), owner, signal, onLook },
    metadata.name,
  );
  if (end === 'detached') signal.throwIfAborted();
  if (end === 'gone' || operation === undefined || observation === undefined) return undefined;
  if (end === 'done') return needingReboot({ observation }).map(({ name }) => name);
  if (operation.status.stage === 'Pending') {
    // The cluster has changed since the plan. No node was touched, so there is nothing to resume.
    await store.updateOperation(operation, { finalizers: [] });
    await store.deleteOperation(metadata.name);
    throw refused(operation.status.message);
  }
  throw new OperationError(
    'unreachable',
    `cannot continue: ${operation.status.message}`,
    `Fix the cause, then run the same command to resume. To give up, run: ichor operation abort ${metadata.name}`,
  );
}

/** Waits whose length the user decides. */
const OPEN_ENDED: readonly Reason[] = ['PausedByUser', 'EvacuatingStorage', 'ReadmittingStorage'];

/** Tells when a repair has made no progress for as long as a reboot may take. Repeating a step is not progress. */
function watchProgress(clock: Clock): (reconciled: Reconciled) => boolean {
  const steps = new Set<string>();
  let progressAt = clock.monotonic();
  return ({ decision: { kind, reason, message } }) => {
    if (OPEN_ENDED.includes(reason) || (kind === 'act' && !steps.has(message))) progressAt = clock.monotonic();
    if (kind === 'act') steps.add(message);
    return clock.monotonic() - progressAt > DEFAULT_SETTINGS.rebootDeadlineMs;
  };
}
