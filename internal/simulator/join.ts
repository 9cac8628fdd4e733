import { readJoinSecrets, usesKubeSpan } from '../../pkg/machineconfig/index.ts';
import { type JoinFingerprints, type JoinSecrets, type JoinTarget, joinFingerprints } from '../../pkg/pki/index.ts';
import type { KubeSpanPeer } from '../../pkg/talos/index.ts';
import { once } from './kube/shared.ts';
import { later } from './later.ts';
import type { SimMachine } from './machine.ts';
import { draw, type Span } from './timing.ts';
import type { World } from './world.ts';

/** The join secrets that a node has loaded. */
export interface LoadedJoin {
  readonly secrets: JoinSecrets;
  readonly fingerprints: JoinFingerprints;
  readonly hasKubeSpan: boolean;
}

/** The state of a node's apid. Restarting the process closes all client connections. */
export interface Apid {
  /** Counts restarts. */
  restarts: number;
  /** When apid last restarted, in milliseconds since the epoch. Undefined if it has not restarted since the boot. */
  restartedAt: number | undefined;
  /**
   * Whether apid is serving. `no-certificate` means that no trustd has accepted this worker's token since it booted.
   */
  state: 'serving' | 'restarting' | 'no-certificate';
  /** Whether the Talos Restart call fails for apid, as it does if containerd cannot read the task's metrics. */
  failsToRestart: boolean;
}

/** Talos waits five seconds before it restarts a service. */
const APID_RESTART: Span = [5_000, 6_000];

/** How long a node takes to rejoin the KubeSpan mesh: discovery, then a WireGuard handshake. This is an estimate. */
const MESH_RECOVERY: Span = [5_000, 30_000];

/** Reads the join secrets of a config, their fingerprints, and whether KubeSpan is enabled. */
export const joinOf = once((config): LoadedJoin => {
  const secrets = readJoinSecrets(config);
  return { secrets, fingerprints: joinFingerprints(secrets), hasKubeSpan: usesKubeSpan(config) };
});

/** Loads the join secrets of the active config. Returns a function that tells whether a given secret changed. */
export function loadJoin(world: World, machine: SimMachine): (target: JoinTarget) => boolean {
  const [before, next] = [machine.join, joinOf(machine.config)];
  machine.join = next;
  const changed = (target: JoinTarget): boolean => before.fingerprints[target] !== next.fingerprints[target];
  if (changed('cluster-identity') && next.hasKubeSpan) {
    rejoinMesh(world, machine);
    world.trace(`${machine.name} dropped its KubeSpan peers`);
    world.etcd.update();
  }
  return changed;
}

/**
 * Sets when a node's KubeSpan tunnels work again. Peers come only from the discovery service, so a node that cannot
 * reach it stays out of the mesh and retries.
 */
function rejoinMesh(world: World, machine: SimMachine): void {
  const now = world.clock.monotonic();
  if (machine.hardware.cannotDiscover) {
    machine.meshJoinedAt = Number.POSITIVE_INFINITY;
    later(world, machine, MESH_RECOVERY, () => rejoinMesh(world, machine));
    return;
  }
  machine.meshJoinedAt = now + draw(world.random(`${machine.name}/mesh/${now}`), MESH_RECOVERY) * world.timing.pace;
}

/** Whether two nodes have loaded the same value of this join secret. */
export function shares(target: JoinTarget, a: SimMachine, b: SimMachine): boolean {
  return a.join.fingerprints[target] === b.join.fingerprints[target];
}

/** The nodes that discovery shows to a node: those with its cluster identity. */
export function discoveredBy(world: World, machine: SimMachine): SimMachine[] {
  return world.machines().filter((each) => shares('cluster-identity', machine, each));
}

/**
 * Whether two nodes can reach each other. If both use KubeSpan, they must have the same cluster identity and have
 * joined the mesh.
 */
export function isRouted(a: SimMachine, b: SimMachine, now: number): boolean {
  if (a === b || !a.join.hasKubeSpan || !b.join.hasKubeSpan) return true;
  return shares('cluster-identity', a, b) && now >= Math.max(a.meshJoinedAt, b.meshJoinedAt);
}

/** The KubeSpan peers of a node. */
export function peersOf(world: World, machine: SimMachine): KubeSpanPeer[] {
  if (!machine.join.hasKubeSpan) return [];
  const peers = discoveredBy(world, machine).filter((each) => each !== machine && each.join.hasKubeSpan);
  return peers.map((peer) => {
    const isUp = peer.isUp && !peer.isCutOff && isRouted(machine, peer, world.clock.monotonic());
    return {
      label: peer.name,
      state: isUp ? 'up' : 'down',
      lastHandshakeAt: isUp ? world.clock.now() + machine.clockAheadMs : undefined,
    };
  });
}

/** Whether a worker that boots now is left without a certificate, because trustd refuses its token. */
export function isRefusedByTrustd(world: World, worker: SimMachine): boolean {
  const planes = world.planes().filter((plane) => plane.isUp && !plane.isCutOff);
  return planes.length > 0 && !planes.some((plane) => shares('talos-token', worker, plane));
}

/** Ends apid and its connections. A new process starts a few seconds later. */
export function restartApid(world: World, machine: SimMachine): void {
  const { apid } = machine;
  if (apid.state !== 'serving') return;
  apid.state = 'restarting';
  world.trace(`${machine.name} apid stopped`);
  const [low, high] = APID_RESTART;
  later(world, machine, [low * world.timing.pace, high * world.timing.pace], () => {
    apid.restarts += 1;
    apid.restartedAt = world.clock.now();
    apid.state = 'serving';
  });
}
