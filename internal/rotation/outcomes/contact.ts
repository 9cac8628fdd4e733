import type { SilentProgram } from '../../../api/v1alpha1/workload-outcomes.ts';
import { CLOCKS_APART_MS } from '../gates/clocks-agree.ts';
import { accountsForContainers, type CallingPod, latest, type Program, productOf } from '../workloads/program.ts';
import { habitsOf } from './habit.ts';
import { type RequestLog, uptime } from './request-log.ts';
import type { PodSecret, Switch } from './switches.ts';
import { REWATCH_MS } from './watches.ts';

/** A pod that has been running since before a secret was replaced. Times are in ms since the epoch. */
export interface OldPod extends CallingPod {
  /** `namespace/name` */
  readonly name: string;
  readonly secret: PodSecret;
  readonly switch: Switch;
  /** When one of its containers last restarted, if one has. */
  readonly restartedAt?: number | undefined;
  /** Whether its node is not Ready, which explains any silence. */
  readonly isNodeDown?: boolean;
}

/** A program that has not reached the API since the switch. */
export interface Silence {
  readonly program: SilentProgram;
  readonly secret: PodSecret;
  /** How much longer it may be silent. Absent if the logs cannot tell. */
  readonly leftMs?: number;
}

/** Whether the logs show what a pod did before its switch. */
export function showsHabits(log: RequestLog | undefined, { switch: { from } }: OldPod): boolean {
  return log !== undefined && from !== undefined && log.completeSince <= from;
}

/** The silent programs of a pod. `known` lists those that an earlier reading found in its workload. */
export function silencesOf(
  pod: OldPod,
  known: readonly SilentProgram[] | undefined,
  log: RequestLog | undefined,
): Silence[] {
  const { name, secret } = pod;
  const awaited = known?.filter((each) => (each.pod ?? name) === name) ?? (log && awaitedIn(pod, log));
  if (awaited === undefined) return [{ secret, program: { pod: name } }];
  return awaited
    .filter((each) => !(log && hasReturned(each, pod, log)))
    .map((each) => ({ secret, ...judged({ ...each, pod: name }, pod, log) }));
}

/** The programs that must reach the API for a pod to work. `undefined` if the logs do not show them. */
function awaitedIn(pod: OldPod, log: RequestLog): SilentProgram[] | undefined {
  const { programs, startedAt } = pod;
  const { from = 0, operationAt } = pod.switch;
  if (programs.length > 0 && showsHabits(log, pod)) return habitsOf(pod, { startedAt, operationAt, from }, log);
  // Any container may have been watching, so only a watch of each one shows that the pod works.
  const watchers = programs.filter(({ agent }) => hasReturned({ agent, watches: true }, pod, log));
  return accountsForContainers({ ...pod, programs: watchers }) ? programs.map(({ agent }) => ({ agent })) : undefined;
}

function hasReturned(awaited: SilentProgram, pod: OldPod, log: RequestLog): boolean {
  return pod.programs
    .filter((each) => (awaited.agent ?? each.agent) === each.agent)
    .flatMap((each) => [...timesOf(each, awaited)])
    .some(([node, time]) => time > switchedAt(log.startedAt.get(node), pod.switch));
}

function timesOf(program: Program, { watches, resource }: SilentProgram): ReadonlyMap<string, number> {
  if (resource !== undefined) return program.polls.get(resource)?.calledAt ?? new Map();
  if (watches === undefined) return program.calledAt;
  return watches ? program.watchedAt : program.polledAt;
}

function judged(program: SilentProgram, pod: OldPod, log: RequestLog | undefined): Omit<Silence, 'secret'> {
  const { limitSeconds, ...withoutLimit } = program;
  const { agent = '', watches, resource, isCutOff } = program;
  if (isCutOff || !limitSeconds || pod.isNodeDown || !log || log.completeSince === Infinity) return { program };
  const own = pod.programs.find((each) => each.agent === agent);
  const lastAt = Math.max(latest(own && timesOf(own, program)), log.completeSince);
  if (hasSuccessor(agent, lastAt, pod)) return { program: withoutLimit };
  const starts = [...log.startedAt.values()];
  // Every watch ended when its server last restarted. Logs that reach back so far would show its replacement.
  const showsRestarts = starts.every((each) => each >= log.completeSince && isRestart(each, pod.switch));
  const leftMs =
    watches && showsRestarts
      ? REWATCH_MS - uptime(log, Math.max(lastAt, ...starts), log.endsAt)
      : limitSeconds * 1_000 - uptime(log, lastAt, log.endsAt);
  if (leftMs > 0) return { program, leftMs };
  // One poll of several may have ended for a reason of its own, so its silence raises no alarm.
  return { program: resource === undefined ? { ...program, isCutOff: true } : withoutLimit };
}

/** Whether a program may have exited and started again with other habits, as a leader does that loses its lease. */
function hasSuccessor(agent: string, lastAt: number, { restartedAt = -Infinity, programs }: OldPod): boolean {
  return (
    restartedAt > lastAt &&
    programs.some((each) => productOf(each.agent) === productOf(agent) && latest(each.calledAt) >= restartedAt)
  );
}

/**
 * When one API server switched, at the latest. The rotation is complete, so a process that started during it has the
 * new secrets. A pod that only watches may have reconnected to it while other servers had yet to switch.
 */
function switchedAt(startedAt: number | undefined, change: Switch): number {
  return startedAt !== undefined && isRestart(startedAt, change) ? Math.min(startedAt, change.until) : change.until;
}

function isRestart(startedAt: number, { from = 0 }: Switch): boolean {
  return startedAt >= from - CLOCKS_APART_MS;
}
