import type { ClusterStatus } from '../../operations/status/status.ts';
import { someNames } from '../../rotation/names.ts';
import { workloadNames } from '../../rotation/workloads/names.ts';

type Judged = Pick<ClusterStatus, 'findings' | 'machines' | 'cordoned' | 'operation' | 'workloads' | 'next'>;

/** The status's last line. `failsCheck` covers the certificates that `--check` finds too close to their expiry. */
export function healthLine(
  { findings: all, machines, cordoned, operation, workloads, next }: Judged,
  failsCheck: boolean,
  hasTrackedKey = false,
): string {
  // An operation that only waits for its owner's next command is no fault of the cluster.
  const canContinue = operation !== null && next?.action === 'run' && next.intent?.kind !== 'abort';
  const findings = all.filter(({ kind }) => !(kind === 'Unfinished' && canContinue));
  if (findings.some(({ kind }) => kind !== 'Unreadable')) return 'The cluster is not healthy.';
  if (findings.length > 0) return "The cluster's health is unknown: part of it could not be checked.";
  const { items = [] } = workloads ?? {};
  if (items.some(({ isPending }) => isPending)) return "The cluster's health is not known yet: a verdict is pending.";
  const unverified = items.filter(({ isUnverified }) => isUnverified).map(({ owner }) => owner);
  if (unverified.length > 0) return `The cluster's health is unknown: ${workloadNames(unverified, 3)} may not work.`;
  const unready = machines.filter(({ node }) => node !== 'Ready').map(({ name }) => name);
  const unproven = items.filter(({ outcome }) => outcome !== 'Working').length;
  const are = (names: readonly string[], state: string): string | false =>
    names.length > 0 && `${someNames(names)} ${names.length === 1 ? 'is' : 'are'} ${state}`;
  const isAtHandOff = operation?.reason === 'AwaitingCredentials';
  const doubts = [
    hasTrackedKey && 'git tracks a plain key',
    failsCheck && 'a certificate expires soon',
    operation !== null && !isAtHandOff && 'an operation is unfinished',
    are(unready, 'not Ready'),
    are(cordoned, 'cordoned'),
    unproven > 0 && `${unproven} workload${unproven === 1 ? '' : 's'} may not work`,
  ].filter((each) => each !== false);
  const except = doubts.length === 0 ? '' : `, except that ${doubts.join(', and ')}`;
  return `The cluster is healthy${except}.${isAtHandOff ? ' The rotation waits at the hand-off.' : ''}`;
}
