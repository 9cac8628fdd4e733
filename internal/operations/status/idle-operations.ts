import {
  adviceFor,
  CHECK_CONTROLLER,
  type Finding,
  intentOf,
  type NextStep,
  type Reason,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import { isKnown } from '../../rotation/context.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { blocksNothing, hasRefusedSource, isLeakResponse, isRefused } from '../../rotation/queue.ts';
import { fix, runAbort } from '../../rotation/remedies/remedy.ts';
import { type ClusterStore, createProcesses, type RejectedOperation } from '../../store/index.ts';
import { factsOf } from '../admission/facts.ts';
import { missingRecordRefusal } from '../admission/store.ts';
import { CLAIM_MS, isRenewed, readClaim } from '../claim.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { isUnderWay, operationUnderWay } from '../operations.ts';
import { operationStanding } from './progress.ts';
import { suspendedRunner } from './suspended.ts';
import { readUnusedFiles } from './unused-files.ts';

/** The findings and advice for operations that were refused at their start, or that no process is running. */
export interface IdleOperations {
  readonly findings: readonly Finding[];
  /** The manual step that these operations need, if Ichor has no command for it. */
  readonly step: NextStep | undefined;
  /** Whether that step comes before those of all other findings. */
  readonly isFirst?: boolean;
}

/** Reports the refused operations, and the operation in progress if no process is running it. */
export async function readIdleOperations(
  cluster: ClusterContext,
  underWay: TalosOperation | undefined,
  machines: readonly MachineObservation[],
): Promise<IdleOperations> {
  const refused = await readRefused(cluster.store);
  const files = await readUnusedFiles(cluster.store);
  const findings = [...refused.map(refusalFinding), ...files.findings];
  // An abort removes the records before the operation.
  const lost = underWay && !underWay.metadata.deletionTimestamp && (await missingRecordRefusal(factsOf(cluster)));
  if (lost && cluster.store.directory !== undefined) {
    const finding = { kind: 'Unfinished', message: lost.message, operation: underWay.metadata.name } as const;
    return { findings: [...findings, finding], step: lost.first[0].advice, isFirst: true };
  }
  const suspended = underWay && (await suspendedRunner(cluster.store));
  if (underWay && suspended) {
    const { name: operation } = underWay.metadata;
    const message = `operation ${operation} is unfinished in ${underWay.status.stage}, and ${suspended.message}`;
    return {
      findings: [...findings, { kind: 'Unfinished', message, operation }],
      step: fix(suspended.advice),
      isFirst: true,
    };
  }
  // Add a finding only if no process is running the operation. A blocked one already has a more detailed finding.
  if (
    !underWay ||
    operationStanding(underWay).state === 'Blocked' ||
    !(await isUnattended(cluster, underWay, machines))
  )
    return { findings, step: refused[0] ? refusalStep(refused[0]) : files.step };
  const { name } = underWay.metadata;
  const message = `operation ${name} is unfinished in ${underWay.status.stage}, and no process is running it`;
  return {
    findings: [...findings, { kind: 'Unfinished', message, operation: name }],
    step: cluster.store.directory === undefined ? fix(CHECK_CONTROLLER) : undefined,
  };
}

/** The name of a refused operation, preferring a leak response. Undefined while another operation is in progress. */
export async function refusedOperation(store: ClusterStore): Promise<string | undefined> {
  return (await operationUnderWay(store)) ? undefined : (await readRefused(store))[0]?.metadata.name;
}

/** An operation that cannot start. It is a finding until it starts or is deleted. */
interface RefusedOperation extends RejectedOperation {
  /** True if this is a leak response and no later response has started, so the leaked secrets are still in use. */
  readonly leavesLeak: boolean;
}

/** Lists the refused operations. Leak responses come first, unless a later response has started. */
async function readRefused(store: ClusterStore): Promise<RefusedOperation[]> {
  const operations = await store.listOperations();
  const started = operations.filter((each) => isLeakResponse(each) && each.status.stage !== 'Pending');
  const createdAt = ({ metadata }: RejectedOperation): number => Date.parse(metadata.creationTimestamp);
  return [
    ...operations.filter((each) => isUnderWay(each) && (isLeakResponse(each) ? blocksNothing(each) : isRefused(each))),
    ...((await store.listRejected?.()) ?? []).filter(({ status }) => status.reason !== 'Superseded'),
  ]
    .map((each) => ({
      ...each,
      leavesLeak: isLeakResponse(each) && !started.some((later) => createdAt(later) > createdAt(each)),
    }))
    .sort((a, b) => Number(b.leavesLeak) - Number(a.leavesLeak));
}

/**
 * The finding for a refused operation. For a leak response it is `Exposed`, because creating the response declared that
 * the secrets leaked.
 */
function refusalFinding({ metadata: { name }, status, leavesLeak }: RefusedOperation): Finding {
  const what = leavesLeak
    ? `the leak response ${name} is ${status.reason === 'PausedByUser' ? 'paused' : 'refused'} and has replaced no secret`
    : `operation ${name} is refused`;
  return { kind: leavesLeak ? 'Exposed' : 'Blocked', message: `${what}: ${status.message}`, operation: name };
}

/** The refusals for which deleting the operation is part of the general advice. */
const ADVISES_DELETION: ReadonlySet<Reason> = new Set<Reason>([
  'NameReused',
  'ClusterNotFound',
  'CompletionUnverified',
]);

/**
 * The next step for a refused operation. An abort is never the default for a leak response, because it would clear the
 * finding while the leaked secrets stay in use.
 */
function refusalStep({ metadata: { name }, status, leavesLeak }: RefusedOperation): NextStep {
  const remedy = status.remedies?.[0] ?? fix(adviceFor(status.reason));
  const description = `For operation ${name}: ${remedy.description}`;
  if (hasRefusedSource({ status }) && remedy.args === undefined)
    return { ...(leavesLeak ? leakChoice(name) : runAbort(description, name)), operation: name };
  const offersDeletion = intentOf(remedy)?.kind === 'abort' || ADVISES_DELETION.has(status.reason);
  const withdraw = offersDeletion ? '' : ' If it is no longer wanted, delete it instead.';
  return { ...remedy, description: description + withdraw, operation: name };
}

/**
 * The advice for a leak response whose source bundle is refused. GitOps may have recreated a finished response, which
 * Ichor cannot tell from the response to a second leak.
 */
function leakChoice(name: string): NextStep {
  return {
    ...fix(`The leak response ${name} cannot use its bundle. Find out which of these is true.`),
    choices: [
      {
        label: 'The secrets in use have leaked',
        ...fix('Fix what the finding names, or start another leak response without that bundle.'),
      },
      {
        label: 'An earlier response has replaced the leaked secrets',
        ...runAbort('Delete this one.', name),
      },
    ],
  };
}

/**
 * Whether no process is running an unfinished operation. If the store's lock is inconclusive, this checks whether the
 * rotation's Lease in the Talos cluster (its claim) is being renewed.
 */
async function isUnattended(
  { store, view, clock }: ClusterContext,
  { metadata }: TalosOperation,
  machines: readonly MachineObservation[],
): Promise<boolean> {
  if (store.lockOwner !== undefined) {
    const owner = await store.lockOwner();
    const liveness = owner === undefined ? 'dead' : createProcesses().liveness(owner);
    if (liveness !== 'unknown') return liveness === 'dead';
  }
  // Allow a grace period: the claim is created only after the preflight, and a controller replica needs time to acquire
  // its own Lease.
  const seenAt = Math.max(Date.parse(metadata.creationTimestamp), (await store.leaseRenewedAt?.()) ?? 0);
  if (clock.now() - seenAt < CLAIM_MS) return false;
  const planes = machines.filter(isKnown).filter(({ role }) => role === 'controlplane');
  return view.session.anyKube(planes, readClaim).then(
    (claim) => !isRenewed(claim, clock.now()),
    // If the claim is unreadable, report the operation as unattended only for a controller, whose own Lease has
    // expired. A directory lock from another host does not show whether its process is alive.
    () => store.leaseRenewedAt !== undefined,
  );
}
