import { create } from '@bufbuild/protobuf';
import { type Timestamp, timestampFromMs } from '@bufbuild/protobuf/wkt';
import {
  adviceText,
  awaitsOutcomes,
  type CommandText,
  failingWorkloads,
  handoffToken,
  inBrowser,
  isBeingAborted,
  isCaTarget,
  KEY_TARGETS,
  operationAbandonable,
  REQUESTED_BY_ANNOTATION,
  type Remedy,
  type TalosOperation,
  targetsOfOperation,
} from '../../api/v1alpha1/index.ts';
import { type Cluster, ClusterSchema } from '../../proto/generated/ichor/v1/cluster_pb.ts';
import { type Operation, OperationSchema } from '../../proto/generated/ichor/v1/operation_pb.ts';
import { type Policy, PolicySchema } from '../../proto/generated/ichor/v1/policy_pb.ts';
import { HISTORY_LENGTH } from '../engine/report/report.ts';
import type {
  ClusterOverview,
  FleetCluster,
  NodeOverview,
  PendingApproval,
  PolicyOverview,
  Selection,
} from '../operations/fleet/fleet.ts';
import { leakedOutside } from '../operations/leak-on-record.ts';
import { powerOnFor } from '../operations/recovery/down-nodes.ts';
import { operationStanding, type Standing, type Stop } from '../operations/status/progress.ts';
import { stageProgressOf } from '../operations/status/progress-table.ts';
import { reportsNoWayBack } from '../rotation/ca/way-back.ts';
import { replacementsOf } from '../rotation/history/changes.ts';
import { abortWarning } from '../rotation/owner-steps/aborted-hand-off.ts';
import { downAtHandOff, isHandOffComplete, stepsBeforeSwitch } from '../rotation/owner-steps/before-switch.ts';
import { fix, runAbort } from '../rotation/remedies/remedy.ts';
import { hasCause } from '../rotation/report-text.ts';
import { staleWorkloadsOf } from '../rotation/workloads/listed.ts';
import { stepClause } from '../rotation/workloads/steps.ts';
import { readHandOff } from '../store/owner-steps.ts';
import { clientFields } from './clients.ts';
import { gridOf, sinceReading } from './node-states.ts';
import { type Related, relatedTo, replacedOperation } from './related.ts';
import { evidenceOf, resultOf } from './result.ts';
import { commandWords, pageText, stepMessage } from './steps.ts';
import { workloadFields } from './workloads.ts';

function timestampOf(time: string | undefined): Timestamp | undefined {
  return time === undefined ? undefined : timestampFromMs(Date.parse(time));
}

export function clusterMessage(cluster: ClusterOverview): Cluster {
  return create(ClusterSchema, {
    ...cluster,
    drift: [...cluster.drift],
    findings: cluster.findings.map(
      ({ kind, reason = '', message, detail = '', causedBy = '', operation = '', targets = [] }) => ({
        ...{ kind, reason, message, detail, causedBy, operation, targets },
      }),
    ),
    choices: (cluster.next?.choices ?? []).map(({ label, ...step }) => ({ label, step })),
    checkedAt: timestampOf(cluster.checkedAt),
    nextRunAt: timestampOf(cluster.nextRunAt),
    materials: cluster.materials.map((each) => ({
      ...each,
      createdAt: timestampOf(each.createdAt),
      expiresAt: timestampOf(each.expiresAt),
    })),
    pendingApprovals: cluster.pendingApprovals.map(approvalMessage),
    policyProblems: [...cluster.policyProblems],
  });
}

/** A cluster's message with the commands that its page shows. */
export function detailedCluster(overview: ClusterOverview, selection: Selection): Cluster {
  const cluster = clusterMessage(overview);
  const page = { namespace: overview.namespace, selection };
  for (const step of [cluster.next, ...cluster.choices.map((each) => each.step)])
    if (step !== undefined) step.description = pageText(step.description, page);
  for (const problem of cluster.policyProblems) problem.message = pageText(problem.message, page);
  for (const finding of cluster.findings) finding.message = inBrowser(finding.message, overview.namespace !== '');
  return { ...cluster, exportCommand: `ichor ${commandWords('cluster bundle-export', selection)}` };
}

function approvalMessage(approval: PendingApproval) {
  return { ...approval, approvesAt: timestampOf(approval.approvesAt) };
}

export function policyMessage(policy: PolicyOverview): Policy {
  return create(PolicySchema, {
    ...policy,
    clusters: policy.clusters.map((each) => ({
      ...each,
      pair: each.pair && {
        ...each.pair,
        phase: each.pair.phase ?? '',
        checkValue: each.pair.checkValue ?? '',
        standby: each.pair.standby ?? '',
      },
      lastRunAt: timestampOf(each.lastRunAt),
      nextRunAt: timestampOf(each.nextRunAt),
      pendingApproval: each.pendingApproval && approvalMessage(each.pendingApproval),
    })),
  });
}

/** Converts an operation to its API message. With `nodes`, it includes the details that lists leave out. */
export function operationMessage(
  {
    namespace,
    cluster,
    commandsFor,
    selection,
    store,
  }: Pick<FleetCluster, 'namespace' | 'cluster' | 'commandsFor' | 'selection'> & Partial<Pick<FleetCluster, 'store'>>,
  operation: TalosOperation,
  stop: Stop | undefined,
  read?: readonly NodeOverview[],
): Operation {
  const nodes = read && sinceReading(read, [operation]);
  const { metadata, status } = operation;
  const targets = targetsOfOperation(operation);
  const rewrite = status.keyRotation?.rewrite;
  const { isNodeDown = false, ...standing } = standingWith(operation, stop, nodes ?? []);
  const page = { namespace, selection };
  const isLocked = store?.directory !== undefined && stop === undefined;
  const remedies = standing.remedies.map((remedy) => ({
    description: pageText(remedy.description, page) + (isLocked && takesLock(remedy) ? RELEASE_LOCK : ''),
    commands: commandsFor(metadata.name, remedy),
  }));
  const commandText: CommandText = (_, remedy) => (remedy && commandsFor(metadata.name, remedy)[0]) ?? '';
  return create(OperationSchema, {
    namespace,
    cluster,
    name: metadata.name,
    caTargets: targets.filter(isCaTarget),
    keyTargets: KEY_TARGETS.filter((target) => targets.includes(target)),
    targets: [...targets],
    compromised: operation.spec.rotation?.compromised === true,
    ...standing,
    remedies,
    message: pageText(standing.message, page),
    advice: pageText(
      remedies.length === 0 ? standing.advice : adviceText({ ...standing, reason: status.reason }, commandText),
      page,
    ),
    late:
      isNodeDown ||
      (['Running', 'Abandoning'].includes(standing.state) && hasCause(status)) ||
      (standing.state === 'ActionRequired' && stop === undefined && downAtHandOff(status) !== undefined),
    aborting: isBeingAborted(operation),
    handoffToken: status.stage === 'AwaitingCredentials' ? handoffToken(status.caRotation) : '',
    handoffComplete: isHandOffComplete(operation),
    credentialsUnsaved: reportsNoWayBack(status),
    abortWarning: pageText(abortWarning(operation, store?.directory) ?? '', page),
    stage: status.stage,
    requestedBy: metadata.annotations[REQUESTED_BY_ANNOTATION] ?? '',
    createdAt: timestampOf(metadata.creationTimestamp),
    completedAt: timestampOf(status.completedAt),
    stages: stageProgressOf(operation),
    staleWorkloads: status.caRotation.staleWorkloads?.owners ?? [],
    staleWorkloadCount: status.caRotation.staleWorkloads?.total ?? 0,
    staleWorkloadSteps: (staleWorkloadsOf(operation)?.items ?? []).map(
      (item) => `${item.reason ? `${item.reason}; ` : ''}${stepClause(item)}`,
    ),
    staleWorkloadAdvice: staleWorkloadsOf(operation)?.advice ?? '',
    failingWorkloadCount: failingWorkloads(operation).length,
    awaitsOutcomes: awaitsOutcomes(operation),
    ...clientFields(operation),
    etcdRestarted: status.caRotation.etcdRestarted,
    rewrite: rewrite && { rewritten: rewrite.done, total: rewrite.total },
    replacements: replacementsOf(operation).map((each) => ({
      target: each.target,
      oldFingerprint: each.old ?? '',
      newFingerprint: each.new,
    })),
    abandonable: operationAbandonable(operation).abandonable && stop?.pastReturn !== metadata.name,
    ...(nodes && {
      ...gridOf(operation, nodes, stop),
      ...workloadFields(operation),
      statusCommand: `ichor ${commandWords('cluster status', selection)}`,
      historyFull: status.history.length >= HISTORY_LENGTH,
      history: status.history.map((entry) => ({
        ...entry,
        message: inBrowser(entry.message, namespace !== ''),
        time: timestampOf(entry.time),
      })),
    }),
  });
}

const RELEASE_LOCK = ' First press Ctrl-C in the ichor process that runs this operation, because it holds the lock.';

/** Whether a remedy's command runs the operation itself. */
function takesLock({ args: [group, command = ''] = [] }: Remedy): boolean {
  return group === 'cluster' && command.startsWith('rotate');
}

/** The standing of an operation, with the advice for a node that is down if the operation has none for it yet. */
function standingWith(
  operation: TalosOperation,
  stop: Stop | undefined,
  nodes: readonly NodeOverview[],
): Standing & { readonly isNodeDown?: boolean } {
  const standing = operationStanding(operation, stop, nodes);
  // The engine watches the nodes at the hand-off, and a blocked operation has its remedies.
  const isSilent =
    ['Running', 'Abandoning', 'ActionRequired'].includes(standing.state) && standing.reason !== 'AwaitingCredentials';
  const down = isSilent ? powerOnFor(operation, nodes, nodes[0]?.readAt ?? 0) : undefined;
  if (down === undefined) return standing;
  // Remedies are alternatives, so those of a wait for the user come back when the node does.
  return { ...standing, remedies: [down], isNodeDown: true };
}

/** The nodes that a completed rotation found, because some may have joined or left since. Otherwise today's nodes. */
async function nodesOf(
  { store }: FleetCluster,
  operation: TalosOperation,
  present: readonly NodeOverview[],
): Promise<readonly NodeOverview[]> {
  const then = (await evidenceOf(store, operation))?.nodes;
  const unread = { address: '', talosVersion: '', problem: '', unreachable: false };
  return then?.map(({ name, role }) => ({ ...unread, name, role })) ?? present;
}

/** The response of every call that returns one operation. */
export async function operationResponse(
  cluster: FleetCluster,
  operation: TalosOperation,
): Promise<{ operation: Operation }> {
  const state = await Promise.all([cluster.stop(), cluster.nodes(), relatedTo(cluster, operation)]);
  return { operation: await detailedMessage(cluster, operation, state) };
}

/** The operation with the ways on that remain once the policy that would approve it is gone. */
function withoutPolicy(operation: TalosOperation, policy: string): TalosOperation {
  const remedies = [
    fix(
      `Its policy ${policy} was deleted, so nobody can approve it. Create the policy again under that name, and it takes over this operation.`,
    ),
    runAbort('If neither cluster of the pair uses the new key yet, abort the operation.', operation.metadata.name),
  ];
  return { ...operation, status: { ...operation.status, remedies } };
}

/** What an operation's page shows besides the operation. */
export type Surroundings = readonly [Stop | undefined, readonly NodeOverview[], Related];

/** An operation's message with the parts that must be read from the store. */
export async function detailedMessage(
  cluster: FleetCluster,
  operation: TalosOperation,
  [stop, present, { deletedPolicy, ...related }]: Surroundings,
): Promise<Operation> {
  const nodes = await nodesOf(cluster, operation, present);
  const steps = stepsBeforeSwitch(await readHandOff(cluster.store, operation));
  return {
    ...operationMessage(cluster, deletedPolicy ? withoutPolicy(operation, deletedPolicy) : operation, stop, nodes),
    ...related,
    leakedOutside: await leakedOutside(cluster.store, operation),
    replaces: await replacedOperation(cluster, operation),
    stepsBeforeSwitch: steps.map((step) => stepMessage(step, cluster)),
    result: await resultOf(cluster, operation),
  };
}
