import type { OperationSpec } from '../../../api/v1alpha1/index.ts';
import { someNames } from '../names.ts';
import { type Note, notes } from '../notes.ts';
import { isRestartedBy, type StaleWorkload } from './model.ts';
import { heldText } from './restart.ts';

/** The facts about a rotation that determine whether its options for workloads have any effect. */
export interface WorkloadEffects {
  readonly changesRootCa: boolean;
  readonly changesSigner: boolean;
  readonly reboots: boolean;
}

/** A workload that the rotation will make stale, as it is now. */
export interface PlannedWorkload extends Pick<StaleWorkload, 'owner' | 'restartable' | 'system' | 'heldBy'> {
  /** The object that controls it, as `Kind/name`. */
  readonly managedBy?: string;
  /** Why its pods are evicted in place of a rollout, in one clause. */
  readonly evictedBecause?: string;
  /** Whether its restart leaves it without a ready pod for a moment. */
  readonly goesDown?: boolean;
}

type Spec = Pick<OperationSpec, 'restartWorkloads' | 'rootCaBundle' | 'drain'>;

/** Warns about options that differ from their default and have no effect on this rotation. */
export function idleOptionWarnings(
  { restartWorkloads, rootCaBundle, drain = 'Auto' }: Spec,
  { changesRootCa, changesSigner, reboots }: WorkloadEffects,
): string[] {
  return [
    (restartWorkloads === 'Rolling' || restartWorkloads === 'Wait') &&
      !(changesRootCa || changesSigner) &&
      `The restart policy ${restartWorkloads.toLowerCase()} has no effect: only the Kubernetes CA and the service-account key need restarts.`,
    rootCaBundle === 'Skip' &&
      !changesRootCa &&
      '--root-ca-bundle has no effect, because the Kubernetes CA is not rotated.',
    drain !== 'Auto' && !reboots && '--drain has no effect, because no node is rebooted.',
  ].filter((each) => each !== false);
}

/** Which workloads the policy restarts, which it cannot, and which it leaves out. */
export function restartNotes(
  { restartWorkloads: policy }: Spec,
  changesRootCa: boolean,
  workloads: readonly PlannedWorkload[],
): Note[] {
  if (policy !== 'System' && policy !== 'Rolling') return [];
  const selected = workloads.filter((each) => isRestartedBy(policy, each));
  const held = selected.filter(({ heldBy }) => heldBy !== undefined);
  const managed = selected.flatMap(({ owner, managedBy }) => (managedBy ? `${owner} (${managedBy})` : []));
  const evicted = selected.flatMap(({ owner, evictedBecause: why }) => (why ? `${owner} (${why})` : []));
  const down = selected.filter(({ goesDown }) => goesDown).map(({ owner }) => owner);
  const foreign = workloads.filter(
    (each) => !each.restartable && isRestartedBy(policy, { ...each, restartable: true }),
  );
  const skipped = workloads.filter((each) => each.restartable && !selected.includes(each)).map(({ owner }) => owner);
  const outcome = changesRootCa
    ? 'If that lasts, the rotation blocks until you fix the cause or replace their pods'
    : 'If that lasts, their pods keep the old tokens until those are renewed';
  return [
    ...notes(
      'risk',
      held.length > 0 && `These workloads cannot be restarted now. ${outcome}: ${heldText(held)}.`,
      policy === 'System' &&
        !workloads.some(({ system }) => system === 'network') && [
          'The restart policy system matches no CNI or kube-proxy.',
          'If the cluster has one, use --restart-workloads.',
        ],
    ),
    ...notes(
      'check',
      policy === 'Rolling' && selected.length === 0 && 'The restart policy rolling matches no workload.',
      changesRootCa &&
        skipped.length > 0 && [
          `These workloads are not restarted, and lose API access in Issuing if they read ca.crt only at startup: ${someNames(skipped)}.`,
          'Use --restart-workloads (recommended).',
        ],
      down.length > 0 && `These workloads are down for a moment at each restart: ${someNames(down, 20)}.`,
      evicted.length > 0 &&
        `A rollout of these workloads could not finish, so Ichor evicts their pods one at a time: ${someNames(evicted, 20)}.`,
      managed.length > 0 &&
        `An operator manages these workloads. If it undoes a restart, Ichor evicts their pods one at a time, which interrupts a single replica: ${someNames(managed, 20)}.`,
      foreign.length > 0 &&
        `Ichor restarts only Deployments, StatefulSets and DaemonSets, and leaves these running: ${heldText(foreign)}.`,
    ),
    ...notes(
      'interruption',
      selected.length > 0 &&
        `These workloads restart, at most twice: ${someNames(selected.map(({ owner }) => owner))}.`,
    ),
  ];
}
