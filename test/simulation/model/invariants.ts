import { leafOf, looksWell, runsEtcd, shakeHands, trusts } from './gates.ts';
import {
  CORDON,
  configOf,
  DOING,
  type Machine,
  machineAt,
  NOBODY,
  NOTE,
  PHASE,
  POOL,
  REBOOT,
  STAGE,
  STEP,
  type State,
} from './state.ts';
import type { Step } from './step.ts';

/** The invariant that a state violates, or undefined. The labels are those of the checks on simulated runs. */
export function brokenIn(state: State): string | undefined {
  return oneAway(state) ?? trustOverlap(state) ?? keysStored(state) ?? callsNoted(state);
}

/** The invariant that a step violates, or undefined. These apply when Ichor decides, sends a call, or a call lands. */
export function brokenBy(from: State, step: Step): string | undefined {
  return decidedWell(from, step.to) ?? rebootedWell(from, step.to) ?? neverBack(from, step);
}

/**
 * Checks invariants S3, S11: Ichor takes at most one node down, and the others keep quorum unless someone else disrupts
 * them.
 */
function oneAway({ machines, marker }: State): string | undefined {
  const away = machines.filter(({ phase, byUs }) => byUs && phase !== PHASE.serving && phase !== PHASE.due);
  if (away.length > 1) return `S3 quorum: ${away.length} machines are away because of us`;
  const rebooting = machines.findIndex(({ phase, byUs }) => byUs && (phase === PHASE.stopping || phase === PHASE.down));
  if (rebooting >= 0 && marker !== rebooting)
    return 'S11 one gate: a machine reboots for us and the marker does not name it';
  if (machines.some(({ phase, byUs, restored }) => restored || (!byUs && phase !== PHASE.serving))) return undefined;
  const serving = machines.filter((machine) => runsEtcd(machine)).length;
  return serving >= quorumOf(machines.length) || machines.length < 3
    ? undefined
    : `S3 quorum: ${serving} of ${machines.length} members of etcd run`;
}

function quorumOf(members: number): number {
  return Math.floor(members / 2) + 1;
}

/**
 * Checks invariants S1, S5: in this state, each party that must verify a certificate would accept it on a new
 * connection.
 */
function trustOverlap({ machines }: State): string | undefined {
  const sound = machines.filter(({ restored }) => !restored);
  const members = sound.filter(runsEtcd);
  for (const a of members) {
    for (const b of members) {
      if (a !== b && !shakeHands(a, b)) return 'S1 trust: two members of etcd refuse each other';
    }
  }
  for (const a of sound) {
    if (runsEtcd(a) && !trusts(a.pool, leafOf(a))) return 'S1 trust: etcd refuses the API server of its own machine';
    if (a.apiPool !== POOL.none && !trusts(a.apiPool, leafOf(a))) return 'S1 trust: an API server refuses its etcd';
    if (a.took === 3 && sound.some((b) => leafOf(b) === 'old'))
      return 'S5 early drop: a machine shows a leaf of the dropped CA';
  }
  return undefined;
}

/** Checks invariant S4: no node receives a CA whose key is not stored. */
function keysStored({ machines, stored, replaced }: State): string | undefined {
  const isTold = machines.some(({ config, call }) => config > 0 || (call > 0 && call < REBOOT));
  return isTold && !stored && !replaced ? 'S4 keys: a machine trusts a CA whose key is stored nowhere' : undefined;
}

/**
 * Checks invariant S12: every call that may still land is recorded, so that a process that takes over knows about it.
 */
function callsNoted({ machines }: State): string | undefined {
  const unknown = machines.some(({ call, note }) => call !== 0 && note === NOTE.none);
  return unknown ? 'S12 quiescence: a call is under way that nobody has a note of' : undefined;
}

/**
 * The precondition that Ichor's newly chosen action violates, or undefined. Preconditions are checked against the true
 * state, not against what Ichor observed.
 */
function decidedWell(from: State, { doing, target, step }: State): string | undefined {
  if (from.doing !== DOING.nothing || step !== STEP.decided) return undefined;
  switch (doing) {
    case DOING.reboot:
      return othersServe(from, target) ?? prepared(machineAt(from, target));
    case DOING.retry:
      return othersServe(from, target);
    case DOING.back:
      return backAgain(from, machineAt(from, target));
    case DOING.enter:
      return from.stage === STAGE.Finalizing ? finished(from) : reached(from);
    default:
      return undefined;
  }
}

/**
 * Checks invariant S3: a node is rebooted only if the others keep quorum without it. A node that is about to go down
 * counts as healthy.
 */
function othersServe({ machines }: State, target: number): string | undefined {
  const others = machines.filter((_, at) => at !== target);
  const serving = others.filter(
    ({ phase, byUs }) => phase === PHASE.serving || phase === PHASE.due || (phase === PHASE.stopping && !byUs),
  );
  return serving.length === others.length
    ? undefined
    : `S3 quorum: a reboot is decided on while ${others.length - serving.length} others do not serve`;
}

function prepared({ cordon }: Machine): string | undefined {
  if (cordon === CORDON.open) return 'S11 one gate: a machine is rebooted and was not cordoned';
  return cordon === CORDON.drained ? undefined : 'S11 one gate: a machine is rebooted while pods run on it';
}

/**
 * Checks invariant S11: a pending reboot is cleared from the status only if its node is serving again or needs a new
 * config, and no call to it is in flight.
 */
function backAgain({ stage }: State, machine: Machine): string | undefined {
  if (machine.call !== 0) return 'S11 one gate: the marker goes while a call is under way';
  if (machine.config < configOf(stage)) return undefined;
  return looksWell(machine) ? undefined : 'S11 one gate: the marker goes before the machine serves';
}

/** Checks invariants S9, S10: a stage ends only when every node runs with that stage's config. */
function reached({ stage, machines }: State): string | undefined {
  const wanted = configOf(stage);
  const behind = machines.some(({ config, took }) => config < wanted || took < wanted);
  if (behind) return 'S10 complete: a stage is left before every machine is there';
  const isUnread = wanted === 1 && machines.some(({ pool, apiPool }) => pool === POOL.old || apiPool === POOL.old);
  return isUnread ? 'S9 evidence: a stage is left before every process has read whom to trust' : undefined;
}

/** Checks invariant S24: when Ichor reports Done, no node is rebooting, is cordoned or trusts the old CA. */
function finished({ machines, marker, draining }: State): string | undefined {
  if (marker !== NOBODY || draining !== NOBODY) return 'S24 truthful: done, and a machine is still being rebooted';
  if (machines.some(({ cordon }) => cordon !== CORDON.open))
    return 'S24 truthful: done, and a machine is still cordoned';
  const holdsOld = (pool: Machine['pool']): boolean => pool === POOL.both || pool === POOL.old;
  const isLeft = machines.some(({ took, pool, apiPool }) => took < 3 || holdsOld(pool) || holdsOld(apiPool));
  return isLeft ? 'S24 truthful: done, and the old CA is still trusted somewhere' : undefined;
}

/** Checks invariant S11: Ichor reboots a node only while it has the boot ID that the status records for that reboot. */
function rebootedWell(from: State, to: State): string | undefined {
  const rebooted = to.machines.findIndex(
    ({ phase, byUs }, index) => phase === PHASE.stopping && byUs && machineAt(from, index).phase !== PHASE.stopping,
  );
  if (rebooted < 0 || (to.marker === rebooted && to.markerHere)) return undefined;
  return 'S11 one gate: a reboot lands without its marker';
}

/**
 * Checks invariant S8: Ichor never applies a config that is older than the node's current one. Only a disk restore goes
 * back.
 */
function neverBack(from: State, { to }: Step): string | undefined {
  for (const [index, { config, restored }] of to.machines.entries()) {
    if (config < machineAt(from, index).config && !restored)
      return 'S8 monotone: a machine goes back to an earlier stage';
  }
  return to.stage < from.stage ? 'S8 monotone: the rotation goes back to an earlier stage' : undefined;
}
