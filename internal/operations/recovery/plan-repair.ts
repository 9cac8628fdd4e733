import { adviceText, isRepair, type OperationSpec, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { keepsKey } from '../../../api/v1alpha1/key-source.ts';
import { knownLeaks } from '../../engine/leaks/exposure.ts';
import { secretsInBundle } from '../../engine/leaks/held.ts';
import type { Decision } from '../../rotation/decision.ts';
import { leakedAmong } from '../../rotation/leaks.ts';
import { isApproved } from '../../rotation/membership/approvals.ts';
import { remediesFor } from '../../rotation/remedies/index.ts';
import { repairOf, type SecretDrift } from '../../rotation/repair/model.ts';
import { secretObjection } from '../../rotation/repair/objections.ts';
import { firstStep, isUnfinished } from '../../rotation/repair/plan.ts';
import { contextOf } from '../../rotation/tracks.ts';
import { claimantOf, claimRefusal, ownerOf, readClaim } from '../claim.ts';
import { type ClusterView, createClusterView } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { hasUnfinishedRotation, operationUnderWay } from '../operations.ts';
import { restoredByRepair, showsRestore } from '../status/drift.ts';
import { type Approval, approvalAdvice, unapprovedText, withApprovals } from './approval.ts';
import { type ConfigPorts, type DriftReport, inspectDrift, REPAIR } from './inspect.ts';
import { outdatedRefusal } from './outdated-store.ts';

/** The user's choices for `ichor config apply`. */
export interface ApplyRequest {
  /** Allows sending the current keys to nodes that authenticate with a retired Talos CA. It is never stored. */
  readonly trustRetiredCa: boolean;
  readonly spec: Pick<OperationSpec, 'repair' | 'evacuationHook' | 'excludeNodes'>;
  /** The nodes that `--approve-node` names. */
  readonly approved?: readonly string[] | undefined;
}

/** What a repair would do. */
export interface ApplyPlan extends DriftReport, Approval {
  /** The repair to resume, or the key rotation that follows one. */
  readonly underWay: TalosOperation | undefined;
  /** The first step; absent if there is nothing to do. */
  readonly next: string | undefined;
  /** Whether a node or Kubernetes needs a repair. */
  readonly repairs: boolean;
  /** Whether a key rotation then moves the objects in etcd from retired keys to the current one. */
  readonly movesData: boolean;
  /** Whether there are signs that etcd was restored from an older snapshot. */
  readonly looksRestored: boolean;
  /** Why it cannot start. */
  readonly blocked: OperationError | undefined;
}

const SEE_STATUS = 'For the next step, run ichor cluster status.';

/** Finds the drift and checks that it can be repaired. Changes nothing. Errors: `refused` during a rotation. */
export async function planConfigApply(ports: ConfigPorts, request: ApplyRequest): Promise<ApplyPlan> {
  const underWay = await operationUnderWay(ports.store);
  const isMoving = underWay !== undefined && keepsKey(underWay.spec);
  const { lost } = await ports.store.readState();
  if (lost !== undefined && underWay === undefined)
    throw refused('this cluster was imported in the middle of a rotation', SEE_STATUS);
  if (underWay === undefined ? await hasUnfinishedRotation(ports.store) : !isRepair(underWay.spec) && !isMoving) {
    throw new OperationError('refused', 'a rotation is in progress', 'Finish it or abort it first.');
  }
  using view = createClusterView(ports);
  const elsewhere = await rotationElsewhere(ports, view);
  if (elsewhere !== undefined) throw refused(elsewhere);
  const found = await inspectDrift(ports, view, { ...REPAIR, ...request.spec });
  const { spec, unapproved } = withApprovals(found.observation, request.approved ?? [], underWay?.spec);
  const report = {
    ...found,
    observation: { ...found.observation, operation: { ...found.observation.operation, spec } },
  };
  const movesData = isMoving || (repairOf(report).withOldKeys ?? []).length > 0;
  const looksRestored = isMoving || (showsRestore(report) && repairOf(report).secrets.every(isEncryption));
  const plan = { ...report, spec, unapproved, underWay, movesData, looksRestored };
  const outdated = await outdatedRefusal({ ...ports, view }, found.observation.machines, 'repair');
  if (outdated !== undefined) return { ...plan, repairs: false, next: undefined, blocked: outdated };
  const revoked = await revokedToRestore(ports, view, report);
  if (revoked !== undefined) return { ...plan, repairs: false, next: undefined, blocked: revoked };
  if (isMoving) return { ...plan, repairs: false, next: `resuming ${underWay.metadata.name}`, blocked: undefined };
  return { ...plan, ...startOf(plan, request) };
}

/** The engine would start such a repair, and then block at the step that restores the secret. */
async function revokedToRestore(
  { store }: ConfigPorts,
  { session }: ClusterView,
  { drift, observation: { operation, machines } }: DriftReport,
): Promise<OperationError | undefined> {
  if (drift.length === 0) return undefined;
  const revoked = (await knownLeaks(store, session, machines)).filter((entry) => entry.revoked);
  const held = leakedAmong(revoked, secretsInBundle((await store.readState()).bundle)).map(({ target }) => target);
  const targets = restoredByRepair(held, drift, operation.spec.excludeNodes ?? []);
  if (targets.length === 0) return undefined;
  return refused(
    `the bundle's ${targets.join(', ')} was revoked after a leak, and a repair would restore it`,
    SEE_STATUS,
  );
}

function startOf(
  report: Omit<ApplyPlan, 'repairs' | 'next' | 'blocked'>,
  request: ApplyRequest,
): Pick<ApplyPlan, 'repairs' | 'next' | 'blocked'> {
  const { underWay, movesData, unapproved } = report;
  const step = firstStep(report.observation);
  const isResumed = underWay !== undefined || isUnfinished(report.observation);
  const isBlocked = step !== undefined && (step.reason === 'RepairRefused' || (step.kind !== 'act' && !isResumed));
  const first = isResumed ? `resuming ${underWay?.metadata.name ?? 'an earlier repair'}` : step?.message;
  const next = first ?? (movesData ? 'moving the objects in etcd to the current key' : undefined);
  return {
    repairs: first !== undefined,
    next,
    blocked:
      lacksApproval(report, next === undefined ? [] : unapproved) ??
      (isBlocked ? (keyAdvice(report) ?? blockedBy(step, report)) : objection(report, request)),
  };
}

/** The message of `RepairRefused` has its own advice. */
function blockedBy(step: Decision, { observation }: DriftReport): OperationError {
  const { reason, message } = step;
  if (reason === 'RepairRefused') return refused(message);
  // This is the command that a TalosOperation's remedy would send the user to.
  const remedies = remediesFor({ reason, message }, observation).filter(
    ({ args }) => args?.join(' ') !== 'config apply',
  );
  return new OperationError('refused', message, `${adviceText({ reason, remedies })}\nNothing was changed.`);
}

function isEncryption({ target }: SecretDrift): boolean {
  return target === 'etcd-encryption';
}

/** An unapproved worker is `skipped`, as long as there is something else to do. */
function lacksApproval({ observation }: DriftReport, skipped: Approval['unapproved']): OperationError | undefined {
  const strangers = observation.machines.filter((node) => !isApproved(observation, node) && !skipped.includes(node));
  if (strangers.length === 0) return undefined;
  return refused(unapprovedText(strangers), approvalAdvice(strangers.map(({ name }) => name)));
}

/** API servers that lack a key are not ready, and the key is the better explanation. */
function keyAdvice(report: DriftReport): OperationError | undefined {
  const found = repairOf(report).withOldKeys?.length ? secretObjection(contextOf(report.observation)) : undefined;
  return found && refused(found.problem, found.advice);
}

async function rotationElsewhere(ports: ConfigPorts, view: ClusterView): Promise<string | undefined> {
  const owner = await ownerOf(ports.store);
  try {
    const claimant = await claimantOf(ports.store, owner, (await operationUnderWay(ports.store))?.metadata.name);
    return claimRefusal(await view.session.anyKube(await view.controlPlanes(), readClaim), claimant, ports.clock.now());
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

/** A refusal before anything was changed. */
export function refused(problem: string, advice: string = ''): OperationError {
  return new OperationError('refused', problem, `${advice} Nothing was changed.`.trim());
}
