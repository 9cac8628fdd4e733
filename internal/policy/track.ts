import {
  operationAbandonable,
  type TalosOperation,
  type Target,
  targetsOfOperation,
} from '../../api/v1alpha1/index.ts';
import { keepsKey } from '../../api/v1alpha1/key-source.ts';
import {
  POLICY_LABEL,
  type PolicyClusterStatus,
  type PolicyRun,
  RUN_ANNOTATIONS,
  RUN_KINDS,
  type RunKind,
} from '../../api/v1alpha1/resources/index.ts';
import type { ObservedCluster, PolicyObservation, RunTarget, Tracked } from './model.ts';
import { KIND_OF, ownTargets } from './rivals.ts';
import { timestamp } from './time.ts';

type LastRun = PolicyClusterStatus['lastRuns'][number];

/** The status reasons which mean that an object in etcd is blocking re-encryption. */
const FAILED_MIGRATION: readonly string[] = ['MigrationFailed', 'ObjectUnreadable', 'ObjectChanged'];

/** Brings a cluster's status up to date with its operations. A lost status is rebuilt from them. */
export function track({ policy, now, settings }: PolicyObservation, cluster: ObservedCluster): Tracked {
  let status = policy.status?.clusters.find(({ name }) => name === cluster.name) ?? adopt(cluster.name, now);
  const own = ownOperations(policy.metadata.name, cluster);
  for (const operation of own) {
    const isCurrent = operation.metadata.name === status.current?.operation;
    if (isCurrent || runNumber(operation) > status.runs) status = follow(status, operation);
  }
  const operation = own.find(({ metadata }) => metadata.name === status.current?.operation);
  if (operation === undefined) status = withoutOperation(status, cluster, now);
  const cas = ownTargets(policy.spec, cluster.yielded, 'certificateAuthorities');
  const completed = cluster.operations.flatMap((each) => completedRuns(each, cas));
  const lastRuns = newestOfEachKind([...status.lastRuns, ...completed]);
  const { keySecretRef, deterministic } = policy.spec.etcdEncryption ?? {};
  if (keySecretRef || deterministic) status = withManualRotation(status, lastRuns);
  if (status.settings === undefined && cluster.keyReplacedBy)
    status = { ...status, settings, replacedBy: cluster.keyReplacedBy };
  if (status.settings === undefined && cluster.matchesSettings) status = { ...status, settings };
  return { cluster, operation, status: { ...status, lastRuns } };
}

/**
 * Sets `replacedBy` if a manual rotation has replaced the policy's encryption key. The status already includes the
 * policy's own rotations, so a newer entry in `lastRuns` must be manual.
 */
function withManualRotation(status: PolicyClusterStatus, lastRuns: readonly LastRun[]): PolicyClusterStatus {
  const [known, last] = [newestOfEachKind(status.lastRuns), lastRuns].map(
    (runs) => runs.find(({ kind }) => kind === 'etcdEncryption')?.operation,
  );
  return status.settings === undefined || last === known ? status : { ...status, replacedBy: last };
}

function adopt(name: string, now: number): PolicyClusterStatus {
  return {
    name,
    state: 'UpToDate',
    reason: 'Scheduled',
    message: '',
    adoptedAt: timestamp(now),
    revision: 0,
    runs: 0,
    lastRuns: [],
  };
}

/** The operations that a policy created on a cluster, oldest first. */
export function ownOperations(policy: string, { operations }: ObservedCluster): TalosOperation[] {
  return operations
    .filter((operation) => operation.metadata.annotations[POLICY_LABEL] === policy && runNumber(operation) > 0)
    .sort((a, b) => runNumber(a) - runNumber(b));
}

/** The annotations that link an operation to the policy and the run that created it. */
export function runAnnotations(policy: string, { run, number, settings, seed }: RunTarget): Record<string, string> {
  return {
    [POLICY_LABEL]: policy,
    [RUN_ANNOTATIONS.number]: String(number),
    ...(settings && { [RUN_ANNOTATIONS.revision]: String(run.revision), [RUN_ANNOTATIONS.settings]: settings }),
    ...(seed && { [RUN_ANNOTATIONS.checkValue]: seed.checkValue }),
  };
}

function runNumber({ metadata }: TalosOperation): number {
  return Number.parseInt(metadata.annotations[RUN_ANNOTATIONS.number] ?? '', 10);
}

/** What an operation rotates, in a policy's terms. */
export function kindsOf(operation: TalosOperation): RunKind[] {
  const kinds = targetsOfOperation(operation).map((target) => KIND_OF[target]);
  return [...new Set(kinds)];
}

function follow(status: PolicyClusterStatus, operation: TalosOperation): PolicyClusterStatus {
  const { name, annotations, creationTimestamp } = operation.metadata;
  const run: PolicyRun = {
    startedAt: creationTimestamp,
    ...(status.current?.operation === name && status.current),
    kind: kindsOf(operation)[0] ?? 'etcdEncryption',
    operation: name,
    revision: Number.parseInt(annotations[RUN_ANNOTATIONS.revision] ?? '', 10) || undefined,
    settings: annotations[RUN_ANNOTATIONS.settings],
    checkValue: annotations[RUN_ANNOTATIONS.checkValue],
    state: operationAbandonable(operation).abandonable ? 'Created' : 'Committed',
  };
  const next = { ...status, ...deployment(status, run, operation), runs: runNumber(operation), current: run };
  const { completedAt } = operation.status;
  return completedAt === undefined ? next : complete(next, run, completedAt);
}

function deployment(
  before: PolicyClusterStatus,
  { revision }: PolicyRun,
  { status }: TalosOperation,
): Pick<PolicyClusterStatus, 'nodes' | 'migration'> {
  if (revision === undefined) return {};
  const { nodes = [], step = 'Add', rewrite, resources = [] } = status.keyRotation ?? {};
  const progress = rewrite === undefined ? 'Pending' : 'Running';
  return {
    nodes: nodes.map(({ name, state }) => ({
      name,
      state: state === 'Unknown' ? 'Failed' : state,
      revision: step === 'Add' && state !== 'Success' ? before.revision : revision,
    })),
    migration: { state: FAILED_MIGRATION.includes(status.reason) ? 'Failed' : progress, revision, resources },
  };
}

function complete(status: PolicyClusterStatus, run: PolicyRun, completedAt: string): PolicyClusterStatus {
  const { kind, operation, startedAt, revision, settings, checkValue } = run;
  return {
    ...status,
    current: undefined,
    abortedAt: undefined,
    abortedRevision: undefined,
    lastRuns: [...status.lastRuns, { kind, operation, startedAt, completedAt }],
    ...(revision !== undefined && {
      revision,
      settings,
      checkValue,
      replacedBy: undefined,
      nodes: status.nodes?.map(({ name }) => ({ name, state: 'Success', revision })),
      migration: { state: 'Success', revision, resources: status.migration?.resources ?? [], completedAt },
    }),
  };
}

/**
 * Updates the status after the run's operation was deleted. Before the point of no return, a deleted operation is
 * rolled back. After it, the finalizer keeps the operation until it completes, unless someone removed the finalizer.
 */
function withoutOperation(status: PolicyClusterStatus, cluster: ObservedCluster, now: number): PolicyClusterStatus {
  const run = status.current;
  if (run === undefined || run.state === 'Claimed') return status;
  if (run.state === 'Committed' && !cluster.isRunUnverified) return complete(status, run, timestamp(now));
  const rolledBack = run.revision !== undefined && { nodes: undefined, migration: undefined };
  return { ...status, ...rolledBack, current: undefined, abortedAt: timestamp(now), abortedRevision: run.revision };
}

/** A rotation of CAs other than the policy's own `cas` is left out, because it proves nothing on a canary. */
function completedRuns(operation: TalosOperation, cas: readonly Target[]): LastRun[] {
  const { completedAt } = operation.status;
  if (completedAt === undefined || keepsKey(operation.spec)) return [];
  const { name, creationTimestamp } = operation.metadata;
  // An operation that was restored from a backup has a creation time later than its completion time.
  const startedAt = timestamp(Math.min(Date.parse(creationTimestamp), Date.parse(completedAt)));
  const hasOtherCas = cas.length > 0 && !targetsOfOperation(operation).some((target) => cas.includes(target));
  return kindsOf(operation)
    .filter((kind) => kind !== 'certificateAuthorities' || !hasOtherCas)
    .map((kind) => ({ kind, operation: name, startedAt, completedAt }));
}

function newestOfEachKind(runs: readonly LastRun[]): LastRun[] {
  const sorted = runs.toSorted(
    (a, b) =>
      Date.parse(b.completedAt) - Date.parse(a.completedAt) || Date.parse(a.startedAt) - Date.parse(b.startedAt),
  );
  return RUN_KINDS.flatMap((kind) => sorted.find((run) => run.kind === kind) ?? []);
}

/** When the last rotation of a kind completed, or 0. */
export function lastCompleted({ status }: Tracked, kind: RunKind): number {
  const run = status.lastRuns.find((each) => each.kind === kind);
  return run === undefined ? 0 : Date.parse(run.completedAt);
}
