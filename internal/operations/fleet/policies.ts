import type { Target } from '../../../api/v1alpha1/index.ts';
import {
  JOIN_KINDS,
  POLICY_REASONS,
  type PolicyClusterStatus,
  type RotationPolicy,
  type RotationPolicySpec,
} from '../../../api/v1alpha1/resources/index.ts';
import { timedApprovalOf } from '../../policy/approval.ts';
import { overdueProblem, whyOverdue } from '../../policy/overdue.ts';
import { conflictText, type Yielded, yieldedBy } from '../../policy/rivals.ts';
import { lastRunOf, nextRunOf } from '../../policy/summary.ts';
import { approvalRefusal, forceWarning, pendingApproval } from '../policy/approve.ts';
import type { ClusterOverview, PendingApproval, PolicyOverview } from './fleet.ts';

const MISSING_CLUSTER =
  'Correct or remove the name in `spec.clusters`, or add that cluster with `ichor cluster register`.';

const ADVICE: Readonly<Record<string, string>> = {
  ...POLICY_REASONS,
  RotationOverdue: 'The rotation starts by itself when this cause has ended and a window is open.',
};

/** The policies that list each cluster in their status, by its `namespace/name`. */
type Selecting = ReadonlyMap<string, readonly RotationPolicy[]>;

export function policiesByCluster(policies: readonly RotationPolicy[]): Selecting {
  const selecting = new Map<string, RotationPolicy[]>();
  for (const policy of policies)
    for (const entry of policy.status?.clusters ?? []) selecting.getOrInsert(keyOf(policy, entry), []).push(policy);
  return selecting;
}

function keyOf({ metadata }: RotationPolicy, { name }: PolicyClusterStatus): string {
  return `${metadata.namespace}/${name}`;
}

function yieldedOn(selecting: Selecting, policy: RotationPolicy, entry: PolicyClusterStatus): Yielded {
  return yieldedBy(policy, selecting.get(keyOf(policy, entry)) ?? []);
}

export function policyOverview(
  policy: RotationPolicy,
  hasCluster: (name: string) => boolean,
  selecting: Selecting,
  now: number,
): PolicyOverview {
  const { metadata, spec, status } = policy;
  const missing = (spec.clusters.names ?? []).filter((name) => !hasCluster(name));
  const lacking = missing.length > 0 && {
    reason: 'ClusterNotFound',
    message: `spec.clusters names a TalosCluster that does not exist: ${missing.join(', ')}`,
  };
  const problem = problemOf(policy) ?? (lacking || overdueProblem(policy, now));
  const yielded = (status?.clusters ?? []).map((entry) => yieldedOn(selecting, policy, entry));
  const isLacking = lacking && (problem === lacking || problem?.reason === 'NoClusters');
  return {
    namespace: metadata.namespace,
    name: metadata.name,
    schedules: schedulesOf(spec).flatMap((schedule) => withoutYielded(schedule, yielded)),
    windows: (spec.windows ?? []).map(({ schedule, duration }) => `${schedule} (${spec.timeZone}) for ${duration}`),
    suspended: spec.suspend,
    observed: status?.observedGeneration === metadata.generation,
    problemReason: problem?.reason ?? '',
    problem: problem?.message ?? '',
    advice: isLacking ? MISSING_CLUSTER : (ADVICE[problem?.reason ?? ''] ?? ''),
    activationPolicy: spec.etcdEncryption?.deterministic?.activationPolicy ?? '',
    clusters: (status?.clusters ?? []).map((entry) => ({
      ...{ name: entry.name, state: entry.state, reason: entry.reason, message: entry.message, pair: entry.pair },
      operation: entry.current?.state === 'Claimed' ? '' : (entry.current?.operation ?? ''),
      lastRunAt: lastRunOf(spec, [entry]),
      nextRunAt: hasCluster(entry.name) ? nextRunOf(policy, entry) : undefined,
      overdue: hasCluster(entry.name) && whyOverdue(policy, entry, now) !== undefined,
      pendingApproval: approvalOn(policy, entry),
    })),
  };
}

type Schedule = PolicyOverview['schedules'][number];

function schedulesOf(spec: RotationPolicySpec): Schedule[] {
  const { etcdEncryption, serviceAccount, certificateAuthorities: cas } = spec;
  return [
    cas && {
      targets: cas.targets,
      due: `${cas.maxAge ? `at age ${cas.maxAge} or ` : ''}${cas.renewBefore} before expiry`,
    },
    etcdEncryption && {
      targets: ['etcd-encryption'],
      due: etcdEncryption.keySecretRef ? 'when the supplied key changes' : `every ${etcdEncryption.interval}`,
    },
    serviceAccount && { targets: ['service-account'], due: `every ${serviceAccount.interval}` },
    ...Object.entries(JOIN_KINDS).map(([kind, target]) => {
      const join = spec[kind as keyof typeof JOIN_KINDS];
      return join && { targets: [target], due: `every ${join.interval}` };
    }),
  ].filter((schedule) => schedule !== undefined);
}

/** Splits a schedule so that it promises no secret that an older policy rotates. `yielded` has an entry per cluster. */
function withoutYielded({ targets, due }: Schedule, yielded: readonly Yielded[]): Schedule[] {
  const byDue = Map.groupBy(targets, (target) => {
    const owners = yielded.flatMap((each) => each[target as Target] ?? []);
    if (owners.length === 0) return due;
    const names = owners.map(({ name, isSuspended }) => (isSuspended ? `${name} (suspended)` : name));
    const left = `left to the older policy ${[...new Set(names)].join(' or ')}`;
    return owners.length === yielded.length ? left : `${due}, but ${left} on ${owners.length} of its clusters`;
  });
  return [...byDue].map(([text, each]) => ({ targets: each, due: text }));
}

function problemOf({ status }: RotationPolicy): { reason: string; message: string } | undefined {
  return status?.conditions.find((each) => each.type === 'Ready' && each.status === 'False');
}

/** What keeps a valid policy from rotating all that it lists on one cluster. */
function problemOn(
  policy: RotationPolicy,
  entry: PolicyClusterStatus,
  selecting: Selecting,
  now: number,
): { reason: string; message: string } | undefined {
  if (entry.state === 'Blocked' || ['ExportRequired', 'RebootErasesData'].includes(entry.reason)) return entry;
  const overdue = whyOverdue(policy, entry, now);
  if (overdue !== undefined) return { reason: 'RotationOverdue', message: overdue };
  const conflict = conflictText(yieldedOn(selecting, policy, entry));
  return conflict === undefined ? undefined : { reason: 'PolicyConflict', message: conflict };
}

function approvalOn(policy: RotationPolicy, entry: PolicyClusterStatus): PendingApproval | undefined {
  const { pair, message, current } = entry;
  if (pair === undefined || entry !== pendingApproval(policy)) return undefined;
  const { namespace, name } = policy.metadata;
  const { revision, checkValue } = pair;
  const pending = { name, revision, message, approvesAt: timedApprovalOf(policy, entry) };
  const firm = approvalRefusal(policy, { force: true });
  if (firm !== undefined) return { ...pending, refusal: `${firm.message}. ${firm.advice}` };
  const refusal = approvalRefusal(policy, {});
  if (refusal === undefined) return { ...pending, refusal: '' };
  const force = {
    description: `If you cannot wait, confirm on the Standby that it is Prepared with key check value ${checkValue}, and approve from the CLI. ${forceWarning(pair)}`,
    commands: [`ichor policy approve ${name} -n ${namespace} --revision ${revision} --force`],
  };
  const timer = current?.approveAt && !pending.approvesAt ? ' The timed approval waits for it too.' : '';
  return { ...pending, refusal: `${refusal.message}. Wait for its report.${timer}`, force };
}

export type PolicyFindings = Pick<ClusterOverview, 'nextRunAt' | 'pairRole' | 'pendingApprovals' | 'policyProblems'>;

/** What the policies say about each cluster, by its `namespace/name`. */
export function findingsByCluster(policies: readonly RotationPolicy[], now: number): Map<string, PolicyFindings> {
  const findings = new Map<string, PolicyFindings>();
  const selecting = policiesByCluster(policies);
  for (const policy of policies) {
    const { name } = policy.metadata;
    const ready = problemOf(policy);
    for (const entry of policy.status?.clusters ?? []) {
      const key = keyOf(policy, entry);
      const {
        nextRunAt,
        pairRole = entry.pair?.role,
        pendingApprovals = [],
        policyProblems = [],
      } = findings.get(key) ?? {};
      const approval = approvalOn(policy, entry);
      const problem = ready?.reason === 'InvalidPolicy' ? ready : problemOn(policy, entry, selecting, now);
      findings.set(key, {
        nextRunAt: [nextRunAt, nextRunOf(policy, entry)].sort()[0],
        ...(pairRole && { pairRole }),
        pendingApprovals: approval ? [...pendingApprovals, approval] : pendingApprovals,
        policyProblems: problem
          ? [...policyProblems, { name, reason: problem.reason, message: problem.message }]
          : policyProblems,
      });
    }
  }
  return findings;
}
