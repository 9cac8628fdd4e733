import { type Assessment, outageOf, QUORUM_LOST } from '../../../api/v1alpha1/index.ts';
import { type BelievedStatus, believedStatus, type ResourceCondition } from '../../../api/v1alpha1/resources/index.ts';
import { checkClusterName } from '../../operations/cluster-name.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { failedChecks } from '../../operations/status/check.ts';
import { driftLines } from '../../operations/status/drift.ts';
import { type ClusterStatus, clusterStatus } from '../../operations/status/status.ts';
import { departedEndpointWarnings } from '../../operations/stored-endpoints.ts';
import { isProgress } from '../../rotation/remedies/table.ts';
import type { Invocation } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { expectedName, locationOf, openTarget } from '../open-target.ts';
import { announceActivity } from '../progress/activity.ts';
import { warningsField } from '../readers.ts';
import { copiesAdvice } from '../talosconfig-copies.ts';
import { outcomeLines } from '../workloads-text.ts';
import { expiryLimit } from './check.ts';
import { custodyOf, trackedKeyLines } from './custody.ts';
import { adminCredentials, renewalLines, writeStatusMetrics } from './expiry.ts';
import { assessmentLines, failureLines, nextLines, shownFindings } from './findings.ts';
import { conditionTable, nodeTable, secretTable } from './tables.ts';
import { healthLine } from './verdict.ts';

/** `ichor cluster status` */
export async function showStatus(invocation: Invocation): Promise<ExitName> {
  const { environment, output } = invocation;
  const { clock } = environment;
  const expiresBefore = expiryLimit(invocation.options, clock.now());
  await using cluster = await openTarget(invocation, { readOnly: true, bundle: true, assesses: true });
  const { store } = cluster;
  await store.overlookLocked?.();
  const ports = { store, connections: await environment.connections(), clock };
  using view = createClusterView(ports);
  using display = announceActivity(environment);
  const live = await clusterStatus({ ...ports, view, onActivity: display.onActivity });
  if (live.cluster !== null)
    checkClusterName(expectedName(cluster, invocation, { readOnly: true }), [
      { name: live.cluster, by: 'its control planes' },
    ]);
  const reported = cluster.kind === 'controller' ? believedStatus(cluster.resource, clock.now()) : undefined;
  const isOutdated = live.findings.some(({ kind }) => kind === 'StoreOutdated');
  const custody = await custodyOf(invocation, cluster, isOutdated);
  const tracked = await trackedKeyLines(invocation, cluster, view, isOutdated);
  const warnings = [
    ...(await departedEndpointWarnings(store, view)),
    ...tracked.warnings,
    ...(expiresBefore === undefined ? tracked.failures : []),
  ];
  const status = {
    ...live,
    ...(reported && withStaleness(live, reported)),
    directory: cluster.directory,
    ...custody.value,
    ...warningsField(...warnings),
    ...(cluster.kind === 'controller' && {
      talosCluster: {
        name: cluster.store.name,
        namespace: cluster.store.namespace,
        conditions: reported?.conditions ?? [],
      },
    }),
    credentials: await adminCredentials(cluster, clock.now()),
  };
  await writeStatusMetrics(invocation, cluster, status);
  const failed =
    expiresBefore === undefined ? undefined : [...failedChecks(status, expiresBefore), ...tracked.failures];
  const shown = shownFindings(invocation, status.findings).filter(({ kind }) => kind !== 'WorkloadFailing');
  const checks = expiresBefore === undefined ? [] : failedChecks({ ...status, findings: shown }, expiresBefore);
  const expiresSoon = checks.length > shown.length;
  // Print each finding once: drift in its own section, or with --check every finding as a failed check.
  const drift = failed ? [] : shown.filter(({ kind }) => kind === 'Drift').map(({ message }) => message);
  const findings = failed ? [] : status.findings.filter(({ kind }) => kind !== 'Drift' && kind !== 'WorkloadFailing');
  // During an operation, only its hand-off issues credentials. An outdated bundle issues none that work.
  const mayRenew = live.cluster !== null && status.operation === null && !isOutdated;
  const lines = [
    statusText(status, { location: locationOf(cluster), drift, verbose: output.verbose }),
    ...(mayRenew ? await renewalLines(invocation, cluster, status.credentials, expiresBefore) : []),
    ...custody.lines,
    ...warnings.map((line) => `Warning: ${line}`),
    ...[...checks, ...(failed ? tracked.failures : [])].map((line) => `Check failed: ${line}`),
    ...assessmentLines(invocation, cluster, { findings }),
    ...failureLines(invocation, status).map((line) => `${failed ? 'Check failed' : 'Warning'}: ${line}`),
    ...(status.workloads?.items.flatMap(({ dismissal, isFailing }) => (isFailing && dismissal) || []).slice(0, 1) ??
      []),
    ...nextLines(invocation, cluster, status).map((line) => `Next: ${line}`),
    ...(live.cluster === null ? await copiesAdvice(environment) : []),
    healthLine(status, expiresSoon, tracked.failures.length > 0),
  ];
  await output.result({ ...status, cordoned: undefined, otherCas: undefined, failedChecks: failed }, lines.join('\n'));
  if (failed?.length) return 'check-failed';
  if (live.cluster === null) return 'unreachable';
  const isUnsettled = status.workloads?.items.some(({ isPending, isUnverified }) => isPending || isUnverified);
  return failed && isUnsettled ? 'incomplete' : 'ok';
}

interface Status extends ClusterStatus {
  readonly talosCluster?: { readonly conditions: readonly ResourceCondition[] };
  readonly credentials: readonly { readonly file: string; readonly standing: string }[];
}

/** Adds a finding if the controller has stopped refreshing the cluster's status, since it would miss new problems. */
function withStaleness({ findings, next }: Assessment, { stale, next: step }: BelievedStatus): Partial<Assessment> {
  if (stale === undefined || step === undefined) return {};
  return { findings: [...findings, stale], next: next ?? { action: 'fix', description: step.description } };
}

interface Shown {
  readonly location: string;
  /** The messages about drift that are not printed elsewhere in the status. */
  readonly drift: readonly string[];
  readonly verbose: boolean;
}

/** The conditions whose messages repeat the findings. */
const SUMMARIES = ['Ready', 'Healthy', 'Drifted', 'SecretsExposed', 'WorkloadsFailing'];

function statusText(status: Status, { location, drift, verbose }: Shown): string {
  const { cluster, pair, machines, findings, operation, credentials } = status;
  const isExplained = !verbose && findings.length > 0;
  const conditions = status.talosCluster?.conditions.map((each) =>
    isExplained && SUMMARIES.includes(each.type) ? { ...each, message: '' } : each,
  );
  const hasNotice = findings.some(({ kind, operation: name }) => kind === 'Blocked' && name === operation?.name);
  const hasMore = isExplained && findings.some(({ detail, causedBy }) => detail ?? causedBy);
  const isOutdated = findings.some(({ kind }) => kind === 'StoreOutdated');
  const isDriftElsewhere = drift.length === 0 && (isOutdated || findings.some(({ kind }) => kind === 'Drift'));
  const unread = outageOf(findings) === 'QuorumLost' ? `(${QUORUM_LOST})` : '(no control plane is reachable)';
  const unnamed = isOutdated ? '(no control plane could be read with this bundle)' : unread;
  return [
    `cluster ${cluster ?? unnamed} in ${location}`,
    ...(pair ? [`pair ${pair.policy}: role ${pair.role}, revision ${pair.revision}`] : []),
    ...(conditions === undefined ? [] : ['', 'as the controller last reported:', conditionTable(conditions)]),
    '',
    secretTable(status),
    '',
    nodeTable(machines, status.cordoned),
    '',
    ...(isDriftElsewhere
      ? []
      : driftLines(
          drift,
          machines.map(({ name, problem }) => ({ name, isKnown: problem === null })),
        )),
    ...(status.otherCas ?? []),
    operation === null
      ? 'no operation is in progress'
      : `operation ${operation.name}: ${operationState(operation)}${hasNotice ? '' : `: ${operation.message}`}`,
    ...(status.leftOut === undefined ? [] : [`operation ${status.leftOut.operation}: ${status.leftOut.message}`]),
    // During an operation, its own list matters more than the outcomes of earlier ones.
    ...outcomeLines(operation && status.staleWorkloads ? undefined : status.workloads, status.staleWorkloads),
    ...credentials.map(({ file, standing }) => `${file}: ${standing}`),
    ...(hasMore ? ['--verbose shows the errors, and what follows from each finding'] : []),
  ].join('\n');
}

/** The stage, with the reason unless that only repeats it or the message. */
function operationState({ paused, phase, stage, reason }: NonNullable<Status['operation']>): string {
  const state = paused ? 'Paused' : phase;
  return `${state === 'InProgress' || state === stage ? '' : `${state} `}in stage ${stage}${reason === stage || isProgress(reason) ? '' : `, ${reason}`}`;
}
