import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCli } from '../../../internal/cli/run-cli.ts';
import type { Connections } from '../../../internal/engine/index.ts';
import { sleepOn } from '../../../internal/simulator/index.ts';
import { createSilentLogger } from '../../../internal/telemetry/index.ts';
import { aCliEnvironment } from '../../builders/cli.ts';
import { aTalosconfig } from '../../builders/talosconfig.ts';
import { openQuickStore } from '../journeys/quick-store.ts';
import { createTime } from '../journeys/time.ts';
import { createFaultPlan, createProcess, type Fault, type PinnedFault, type SimProcess } from '../ports/faults.ts';
import type { Check } from './checks/check.ts';
import { connectSite } from './connections.ts';
import { LULL_POLL_MS, lullOf } from './lull.ts';
import type { Site } from './world/model.ts';
import { hasIchorsCordon } from './world/nodes.ts';

export interface Result {
  /** Undefined if the process was killed. */
  readonly code: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

export type Terminal = Awaited<ReturnType<typeof createTerminal>>;

/** The owner presses Ctrl-C once a command has been blocked or paused for this long, or has shown nothing new. */
const PATIENCE_MS = { blocked: 30_000, paused: 120_000, silent: 4_500_000 };
const LONGEST_RUN_MS = 24 * 3_600_000;

/** A `--timeout` that passes only when a mishap says so, which lets it strike in a chosen step. */
export const TIMEOUT_SECONDS = 86_399;

/** Runs the real CLI in a cluster directory. `onStage` follows the command's `--log`, with its output so far. */
export async function createTerminal(
  site: Site,
  directory: string,
  checks: readonly Check[],
  onStage: (stage: string, output: string) => void,
) {
  const { world } = site;
  const { clock } = world;
  const planned: (Fault | PinnedFault)[] = [];
  const faults = createFaultPlan(world, planned);
  const endpoints = world.planes().map(({ address }) => address);
  const talosconfig = await aTalosconfig(world.bundle.talos, clock.now(), { endpoints });
  writeFileSync(join(directory, 'secrets.yaml'), await world.mint.bundle().write(), { mode: 0o600 });
  writeFileSync(join(directory, 'talosconfig'), talosconfig, { mode: 0o600 });
  let interrupt = new AbortController();
  let expireTimeout: (() => void) | undefined;
  let ownPod: Connections['ownPod'];
  const beside: string[] = [];

  const connect = (process: SimProcess): Connections => ({ ...connectSite(site, process, faults), ownPod });

  function announce(line: string): void {
    site.tell(`$ ichor ${line}`);
    for (const check of checks) check.command?.(line);
  }

  async function runBeside(line: string): Promise<void> {
    announce(line);
    const { environment, printed } = aCliEnvironment({ directory, connections: connect(createProcess('beside')) });
    const code = await runCli(line.split(' '), { ...environment, clock, openStore: openQuickStore });
    if (code !== 0) throw new Error(`${line} failed: ${printed.stderr}`);
  }

  async function run(line: string): Promise<Result> {
    announce(line);
    interrupt = new AbortController();
    const [process, time, beganAt] = [createProcess('ichor'), createTime(clock), clock.now()];
    let [changedAt, blockedAt, last, shown] = [beganAt, Infinity, '', 0];

    function info(kind: string, { stage, reason, message = '' }: Record<string, string> = {}): void {
      if (stage === undefined) return;
      onStage(stage, printed.stderr + printed.stdout);
      // A countdown is no news, and neither is the name of a CoreDNS pod, which the simulator replaces while it pends.
      const gist = `${stage} ${message.replaceAll(/\d+ (s|min)\b ?|coredns-\d+/g, '')}`;
      if (gist !== last) {
        site.tell(`ichor, ${stage}: ${kind}: ${message}`);
        [changedAt, blockedAt, last] = [clock.now(), Infinity, gist];
      }
      for (const check of checks) check.reported?.(kind, message);
      if (reason === 'PausedByUser' && clock.now() - changedAt >= PATIENCE_MS.paused) interrupt.abort();
      if (kind !== 'blocked') return;
      blockedAt = Math.min(blockedAt, clock.now());
      if (clock.now() - blockedAt >= PATIENCE_MS.blocked) interrupt.abort();
    }

    const { environment, printed } = aCliEnvironment({
      directory,
      connections: connect(process),
      interrupted: interrupt.signal,
      openLog: async () => ({ ...createSilentLogger(), info }),
    });
    const user = time.forUser();
    // Polls grow rarer while nothing changes, because they take most of a run's processor time.
    const sleep: typeof user.sleep = async (ms, signal) => {
      if (ms === TIMEOUT_SECONDS * 1_000)
        return sleepOn(signal, (wake) => {
          expireTimeout = wake;
          return () => undefined;
        });
      const isDraining = world.planes().some(hasIchorsCordon);
      const idleMs = clock.now() - changedAt;
      const [before, latestAt] = [lullOf(site), clock.now() + Math.min(idleMs * 2, LULL_POLL_MS)];
      do await user.sleep(Math.max(ms, Math.min(idleMs * 2, 15_000), isDraining || before ? 0 : idleMs / 4), signal);
      while (
        before &&
        before === lullOf(site) &&
        clock.now() < latestAt &&
        blockedAt === Infinity &&
        beside.length === 0
      );
      for (const each of beside.splice(0)) await runBeside(each);
    };
    const own = { clock: { ...user, sleep }, openStore: openQuickStore };
    const running = runCli(line.split(' '), { ...environment, ...own });
    const code = await time.during(Promise.race([running, process.died.then(() => undefined)]), () => {
      // An abort has no log, so its output shows its progress.
      if (last === '' && printed.stdout.length > shown) [changedAt, shown] = [clock.now(), printed.stdout.length];
      if (clock.now() > Math.min(changedAt + PATIENCE_MS.silent, beganAt + LONGEST_RUN_MS)) interrupt.abort();
    });
    if (process.isDead) site.tell('ichor is killed');
    // The lock names the process of the search, which is still alive.
    if (process.isDead) rmSync(join(directory, 'lock'), { recursive: true });
    else if (/^(cluster rotate|operation abort)/.test(line)) for (const check of checks) check.exited?.(code);
    planned.length = 0;
    return { code, ...printed };
  }

  function stop(how: () => unknown): void {
    for (const check of checks) check.interrupted?.();
    how();
  }

  return {
    run,
    interrupt: (): void => stop(() => interrupt.abort()),
    expireTimeout: (): void => stop(() => expireTimeout?.()),
    /** Runs a command in a second terminal, before the running one next reads the cluster. */
    runBeside: (line: string): void => void beside.push(line),
    /** The names of the changes that all commands have made. */
    calls: faults.calls,
    /** Plans a fault for the running command, or else for the next. */
    plan: (fault: Fault | PinnedFault): void => void planned.push(fault),
    /** Runs the next commands in the pod with this UID. */
    moveInto(uid: string): void {
      ownPod = { uid };
    },
    /** Kills the running command just after its next change to the cluster. */
    kill: (): void => stop(() => planned.push({ at: faults.calls.length, outcome: 'crash-after' })),
  };
}
