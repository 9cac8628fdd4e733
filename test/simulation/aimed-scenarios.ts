import { JOIN_TARGETS, TARGETS, type Target } from '../../api/v1alpha1/index.ts';
import { createRandom, type Random } from '../../internal/simulator/index.ts';
import type { Ambush } from './harness/ambush.ts';
import type { Happening, Scenario } from './harness/index.ts';
import { keyRotation } from './key-scenarios.ts';
import { rotation } from './rotation-scenarios.ts';
import { brisk } from './scenarios.ts';
import { NEXT_TALOS } from './version-scenarios.ts';

// Short runs on small clusters, in which every fault is injected just after a step. Usually the process dies there, and
// the cluster has changed when it restarts. These runs are much cheaper than runs with faults at random times.

/**
 * How long Ichor stays down after a crash. The first value exceeds the time that the invariant checks allow Ichor to
 * react, and the second the time after which Ichor repeats a request.
 */
const ABSENCES_MS = [30_000, 330_000];

function strike(random: Random, after: Ambush['after'], steps: number, happenings: readonly Happening[]): Ambush {
  return { after, skip: random.between(0, steps - 1), kills: random.chance(0.8), happenings };
}

function nodeOf(random: Random, { controlPlanes, workers }: Scenario): string {
  return workers > 0 && random.chance(0.5) ? 'w1' : `cp${random.between(1, controlPlanes)}`;
}

function revertOf(random: Random, machine: string): Happening {
  return { at: 0, what: 'revert', machine, steps: random.pick([1, 2, 9, 9]), writes: random.chance(0.5) };
}

/** A scenario in which a control plane fails while Ichor restarts etcd on each control plane in turn. */
export function aimedAtRestarts(seed: number): Scenario {
  const random = createRandom(seed, 'aimed/restarts');
  const other = random.pick<Target[]>([[], [], [], ['talos-token'], ['kubernetes']]);
  const base =
    other.length === 0
      ? brisk('3+0', ['etcd'])
      : rotation(
          '3+0',
          TARGETS.filter((each) => each === 'etcd' || other.includes(each)),
        );
  const reboots = random.chance(0.7);
  const awayMs = random.pick(ABSENCES_MS);
  const [machine, forMs] = [nodeOf(random, base), awayMs + random.pick([60_000, 360_000])];
  const outage: Happening = { at: 0, what: 'etcd-stop', machine, forMs };
  const fault = random.pick<Happening>([
    outage,
    outage,
    outage,
    { at: 0, what: 'power-loss', machine, forMs },
    revertOf(random, machine),
    ...(reboots ? [revertOf(random, machine), { at: 0, what: 'stage-upgrade', machine, forMs } as const] : []),
  ]);
  const after = random.pick<Ambush['after']>(
    reboots ? ['marker', 'marker', 'marker', 'stop', 'apply'] : ['apply', 'verification'],
  );
  return {
    ...base,
    ...(!reboots && { talosVersion: NEXT_TALOS.restarting, shape: 'typed-etcd' }),
    ...(fault.what === 'revert' && { operator: 'ordinary' }),
    seed,
    awayMs,
    ambush: strike(random, after, after === 'verification' ? 3 : 6, [fault]),
  };
}

/**
 * A scenario that aborts the operation, sometimes after force-removing and recreating it. Often a second fault occurs
 * during the rollback.
 */
export function aimedAtAborts(seed: number): Scenario {
  const random = createRandom(seed, 'aimed/aborts');
  const other = random.pick<Target>(['talos', 'kubernetes', 'etcd-encryption', 'service-account']);
  const targets = random.pick<readonly Target[]>([
    JOIN_TARGETS,
    [other],
    [other, ...JOIN_TARGETS],
    [other, 'talos-token'],
  ]);
  const base = rotation(random.pick(['1+1', '1+1', '1+1', '3+0']), targets);
  const abort: Happening = { at: 0, what: 'delete' };
  const happenings = random.chance(0.25) ? [{ at: 0, what: 'begin-anew' } as const, abort] : [abort];
  const machine = nodeOf(random, base);
  const fault = random.chance(0.75) ? revertOf(random, machine) : ({ at: 0, what: 'reboot', machine } as const);
  const next = random.chance(0.5) ? strike(random, 'bundle', 1, [fault]) : strike(random, 'apply', 3, [fault]);
  const ambush = strike(random, 'apply', base.controlPlanes + base.workers + 1, happenings);
  return {
    ...base,
    seed,
    awayMs: 30_000,
    operator: 'ordinary',
    ambush: random.chance(0.7) ? { ...ambush, next } : ambush,
  };
}

/** A scenario in which an old key returns to the cluster after Ichor has verified its removal. */
export function aimedAtKeys(seed: number): Scenario {
  const random = createRandom(seed, 'aimed/keys');
  const isRevert = random.chance(0.3);
  const base = keyRotation(isRevert ? '3+0' : '1+0', { targets: ['etcd-encryption'] });
  const revert = [revertOf(random, nodeOf(random, base))];
  const reverts = [
    strike(random, 'apply', 3 * base.controlPlanes, revert),
    strike(random, 'verification', 5, revert),
    strike(random, 'last-verification', 1, revert),
  ];
  // Either revert a config, or add a Secret under the old key and kill Ichor, so that it scans etcd again. Without the
  // restart, no program could notice a Secret that appears between its last scan and its next call.
  const ambush = isRevert
    ? random.pick(reverts)
    : { ...strike(random, 'verification', 4, [{ at: 0, what: 'replicated-secret' }]), kills: true };
  return { ...base, seed, awayMs: random.pick(ABSENCES_MS), operator: 'ordinary', ambush };
}

/** A scenario in which a node joins, changes its address or name, or reverts its config during a leak response. */
export function aimedAtLeaks(seed: number): Scenario {
  const random = createRandom(seed, 'aimed/leaks');
  const other = random.pick<Target[]>([[], [], ['talos'], ['kubernetes']]);
  const base = rotation('1+1', [...other, ...JOIN_TARGETS], { compromised: true });
  const fault = random.pick<Happening>([
    { at: 0, what: 'join', name: 'joined0' },
    { at: 0, what: 'move', machine: 'w1', address: '10.5.0.99' },
    { at: 0, what: 'replace', machine: 'w1', with: random.pick(['born', 'last'] as const), forMs: 10_000 },
    revertOf(random, nodeOf(random, base)),
  ]);
  const ambush = strike(random, random.pick(['apply', 'verification'] as const), 2 + 2 * other.length, [fault]);
  return { ...base, seed, awayMs: 30_000, operator: 'ordinary', ambush };
}
