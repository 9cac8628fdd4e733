import { TARGETS, type Target } from '../../api/v1alpha1/index.ts';
import { messageOf } from '../../pkg/errors/index.ts';
import type { AuditLine } from './audit.ts';
import type { Checks } from './checks.ts';
import { type Hold, holdAt } from './hold.ts';
import { lastLine } from './ichor.ts';
import type { LaneContext } from './model.ts';
import type { Machine } from './readings.ts';
import type { Watched } from './tally.ts';
import { whileWatching } from './watch.ts';

/** A finished rotation, and what was observed while it ran. */
export interface Rotated {
  readonly code: number;
  readonly output: string;
  /** The audit log entries of the rotation. */
  readonly trail: readonly AuditLine[];
  readonly watched: Watched;
}

/** The arguments for an unattended rotation. A step names its restart policy, so that its prompt stays true. */
export function rotateArgs(targets: readonly Target[], restarts: 'never' | 'needed' | 'rolling'): readonly string[] {
  const selection = targets === TARGETS ? ['--all'] : ['--only', targets.join(',')];
  return ['cluster', 'rotate', ...selection, '--restart-policy', restarts, '--yes', '--follow'];
}

/** The user's choice of `--reboots`, as arguments. */
export function rebootArgs({ reboots }: LaneContext): readonly string[] {
  return reboots === undefined ? [] : ['--reboots', reboots];
}

/** Runs a rotation while watching the cluster. It is paused at each of the `holds`. */
export async function rotate(
  context: LaneContext,
  args: readonly string[],
  holds: readonly Hold[] = [],
): Promise<Rotated> {
  const seen = (await context.audit()).length;
  const { result, watched } = await whileWatching(context, async () => {
    const run = context.ichor.start(args);
    try {
      await holdAt(context, run, seen, holds);
    } finally {
      await run.ended.catch(() => undefined);
    }
    return run.ended;
  });
  const { code, output } = result;
  return { code, output, trail: (await context.audit()).slice(seen), watched };
}

/** The checks after every rotation: it succeeded, an API server was always ready, and the cluster is healthy. */
export async function checkEnd(context: LaneContext, checks: Checks, rotated: Rotated): Promise<void> {
  const { code, output, trail, watched } = rotated;
  checks.that('ichor exits with code 0', code === 0, code === 0 ? 'exit code 0' : `${code}: ${lastLine(output)}`);
  const { allUnready } = watched;
  const outages = `${allUnready || 'no'} ${allUnready > 1 ? 'outages' : 'outage'}`;
  // A single API server is down whenever it restarts.
  if (planesOf(context).length < 2) checks.figure('outages of the only API server', allUnready);
  else checks.that('at least one API server was ready at all times', allUnready === 0, outages);
  for (const [name, ms] of Object.entries(watched.longestUnreadyMs)) {
    checks.figure(`${name}: longest /readyz outage`, `${(ms / 1000).toFixed(0)} s`);
  }
  checks.figure('reboots requested', trail.filter((line) => isSent(line, 'reboot')).length);
  await checkWhole(context, checks);
}

/** Whether an audit entry records that the named action, such as `reboot`, was requested successfully. */
export function isSent(line: AuditLine, effect: string): boolean {
  return line.effect === effect && line.phase === 'after' && line.outcome === 'ok';
}

/** How long a cluster may take to become healthy after the last change, in ms. */
const WHOLE_WITHIN_MS = 10 * 60_000;

/**
 * Waits until every Node is Ready and uncordoned, every API server is ready and etcd is healthy. Records any problems
 * that remain at the deadline.
 */
export async function checkWhole(context: LaneContext, checks: Checks): Promise<boolean> {
  const { clock } = context;
  const deadline = clock.monotonic() + WHOLE_WITHIN_MS;
  let said: string | undefined;
  for (;;) {
    context.interrupted?.throwIfAborted();
    const missing = await whatIsNotWhole(context);
    if (missing.length === 0 || clock.monotonic() >= deadline) {
      const isWhole = missing.length === 0;
      checks.that(
        'every Node is Ready and not cordoned, every API server is ready, and etcd is healthy with all members',
        isWhole,
        isWhole ? 'yes' : missing.join('; '),
      );
      return isWhole;
    }
    if (missing[0] !== said) context.say(`  waiting: ${missing[0]}`);
    said = missing[0];
    await clock.sleep(2_000);
  }
}

async function whatIsNotWhole({ machines, readings }: LaneContext): Promise<string[]> {
  const planes = machines.filter((machine) => machine.role === 'controlplane');
  const nodes = await readings.nodes().catch((error: unknown) => messageOf(error));
  if (typeof nodes === 'string') return [`the Nodes cannot be listed: ${nodes}`];
  const perPlane = await Promise.all(planes.map((machine) => planeProblem(machine, planes.length, readings)));
  return [
    ...machines
      .filter(({ name }) => !nodes.some((node) => node.name === name))
      .map(({ name }) => `the Node ${name} is gone`),
    ...nodes.filter((node) => !node.ready).map((node) => `the Node ${node.name} is not Ready`),
    ...nodes.filter((node) => node.cordoned).map((node) => `the Node ${node.name} is cordoned`),
    ...perPlane.flat(),
  ];
}

async function planeProblem(machine: Machine, members: number, readings: LaneContext['readings']): Promise<string[]> {
  const { name } = machine;
  try {
    const [isReady, isHealthy, list] = await Promise.all([
      readings.apiServerReady(machine),
      readings.etcdHealthy(machine),
      readings.etcdMembers(machine),
    ]);
    return [
      ...(isReady ? [] : [`kube-apiserver on ${name} is not ready`]),
      ...(isHealthy ? [] : [`etcd on ${name} is not healthy`]),
      ...(list.length === members ? [] : [`etcd on ${name} lists ${list.length} members, expected ${members}`]),
    ];
  } catch (error) {
    return [`${name}: ${messageOf(error)}`];
  }
}

/** The control planes of the cluster under test. */
export function planesOf({ machines }: Pick<LaneContext, 'machines'>): readonly Machine[] {
  return machines.filter((machine) => machine.role === 'controlplane');
}
