import { RUN_KINDS, type RunKind } from '../../api/v1alpha1/resources/index.ts';
import { type ObservedCluster, type PolicyObservation, type Tracked, type Verdict, waiting } from './model.ts';
import { KIND_OF, ownTargets } from './rivals.ts';
import { durationMs } from './time.ts';
import { lastCompleted, track } from './track.ts';

/** The next rotation of one kind. However many runs were missed, one is due. */
export interface Due {
  readonly kind: RunKind;
  readonly at: number;
  /** True if the rotation is due because the settings changed, and not because time has passed. */
  readonly isChange: boolean;
}

/** Whether the policy may ever start this kind of rotation on the cluster as it is. */
export function mayRotate({ policy }: PolicyObservation, { cluster }: Tracked, kind: RunKind): boolean {
  if (ownTargets(policy.spec, cluster.yielded, kind).length === 0) return false;
  if (cluster.erasures?.[kind] !== undefined) return false;
  return kind !== 'etcdEncryption' || cluster.exportProblem === undefined;
}

/** Why the policy withholds a rotation from a cluster until its owner acts. */
export function withheld({ exportProblem, erasures = {} }: ObservedCluster): Verdict | undefined {
  if (exportProblem) return waiting('ExportRequired', exportProblem);
  const [erasure] = Object.values(erasures);
  return erasure ? waiting('RebootErasesData', erasure) : undefined;
}

/** By cluster, the kinds of rotation that may start next. A canary also rotates whatever is due on the others. */
export function startableKinds(observation: PolicyObservation): Map<string, RunKind[]> {
  const { policy, clusters, now } = observation;
  const all = clusters.map((cluster) => track(observation, cluster));
  const dueOn = (tracked: Tracked): RunKind[] =>
    dueRotations(observation, tracked).flatMap(({ kind, at }) => (at <= now ? kind : []));
  const idle = all.filter(({ operation }) => operation === undefined);
  return new Map(
    idle.map((tracked) => {
      const due = (tracked.cluster.name === policy.spec.rollout.canary ? all : [tracked]).flatMap(dueOn);
      return [tracked.cluster.name, [...new Set(due)].filter((kind) => mayRotate(observation, tracked, kind))];
    }),
  );
}

/** The next rotation of each kind, earliest first. */
export function dueRotations(observation: PolicyObservation, tracked: Tracked): Due[] {
  const { now, settings, policy } = observation;
  const { etcdEncryption } = policy.spec;
  const encryption = tracked.cluster.side?.role === 'Standby' ? undefined : etcdEncryption;
  // After a manual key rotation on the Active, a new shared key is due, because the Standby lacks the manual key.
  const isOffPair = encryption?.deterministic !== undefined && tracked.status.replacedBy !== undefined;
  const isChanged =
    encryption !== undefined &&
    (tracked.status.settings !== settings || tracked.cluster.kmsKeyChanged === true || isOffPair);
  // A settings change keeps the time at which it was first due, so that a delayed rotation shows as overdue.
  const changedAt = Math.min(now, Date.parse(tracked.status.nextRun ?? '') || now);
  const interval = encryption?.keySecretRef === undefined ? encryption?.interval : undefined;
  function dueAt(kind: RunKind): number {
    if (kind === 'certificateAuthorities') return caDue(observation, tracked);
    if (kind === 'etcdEncryption') return isChanged ? changedAt : keyDue(tracked, kind, interval);
    return keyDue(tracked, kind, policy.spec[kind]?.interval);
  }
  return RUN_KINDS.filter((kind) => mayRotate(observation, tracked, kind))
    .map((kind) => ({ kind, at: dueAt(kind), isChange: isChanged && kind === 'etcdEncryption' }))
    .filter(({ at }) => Number.isFinite(at))
    .sort((a, b) => a.at - b.at);
}

/**
 * When the next rotation of this kind is due. The interval counts from the start of the last run, so that a weekly
 * rotation does not drift out of its weekly window.
 */
function keyDue({ status, cluster }: Tracked, kind: RunKind, interval: string | undefined): number {
  if (interval === undefined) return Number.POSITIVE_INFINITY;
  const recorded = cluster.status?.rotated?.find(({ name }) => KIND_OF[name] === kind)?.at;
  const since = status.lastRuns.find((run) => run.kind === kind)?.startedAt ?? recorded ?? status.adoptedAt;
  return Date.parse(since) + durationMs(interval);
}

function caDue({ policy }: PolicyObservation, tracked: Tracked): number {
  const wanted = policy.spec.certificateAuthorities;
  const { status, operations, yielded } = tracked.cluster;
  // Just after a rotation the TalosCluster still lists the old CAs, which must not start another one.
  if (!wanted || !status || Date.parse(status.observedAt) < lastCompleted(tracked, 'certificateAuthorities')) {
    return Number.POSITIVE_INFINITY;
  }
  const replaced = operations
    .filter((operation) => operation.status.phase === 'Completed')
    .flatMap((operation) => operation.status.caRotation.certificates.map(({ old }) => old));
  const targets = ownTargets(policy.spec, yielded, 'certificateAuthorities');
  const maxAgeMs = wanted.maxAge === undefined ? Number.POSITIVE_INFINITY : durationMs(wanted.maxAge);
  return Math.min(
    ...status.certificates
      .filter(({ name, fingerprint }) => targets.includes(name) && !replaced.includes(fingerprint))
      .flatMap(({ notBefore, notAfter }) => [
        Date.parse(notBefore) + maxAgeMs,
        Date.parse(notAfter) - durationMs(wanted.renewBefore),
      ]),
  );
}
