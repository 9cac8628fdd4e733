import { createRandom } from '../../internal/simulator/index.ts';
import type { Happening, Scenario } from './harness/index.ts';

const LATEST = '1.15.0';
const PREVIOUS = '1.14.1';

/** One of every minor version of Talos that Ichor supports, oldest first. */
const TALOS_VERSIONS: readonly string[] = ['1.9.0', '1.10.0', '1.11.0', '1.12.0', '1.13.2', PREVIOUS, LATEST];

/**
 * Events that can restore an older config. They are never combined with a user's manual key rotation, because Secrets
 * would become unreadable through no fault of Ichor's.
 */
const SETS_BACK: readonly Happening['what'][] = ['restore', 'replace', 'join', 'state-full'];

/** Gives a swarm scenario a random Talos version, and sometimes adds maintenance work. Uses its own random stream. */
export function withMaintenance(scenario: Scenario): Scenario {
  const { seed, shape, controlPlanes, workers, happenings = [], afterwards = [] } = scenario;
  const random = createRandom(seed, 'swarm/maintenance');
  const drawn = shape === 'legacy' ? random.pick(TALOS_VERSIONS.slice(0, -1)) : PREVIOUS;
  const versions = drawn === PREVIOUS ? recentVersions(scenario) : { talosVersion: drawn };
  const { talosVersion } = versions;
  if (!random.chance(0.35)) return { ...scenario, ...versions };
  const at = random.between(1_000, 400_000);
  const forMs = random.between(5_000, 120_000);
  const number = random.between(1, controlPlanes + workers);
  const machine = number <= controlPlanes ? `cp${number}` : `w${number - controlPlanes}`;
  // A node on the latest version is upgraded to the same version, as when its extensions change.
  const to = TALOS_VERSIONS[TALOS_VERSIONS.indexOf(talosVersion) + 1] ?? LATEST;
  const upgrade: Happening = { at, what: 'upgrade', machine, to };
  // Whether to allow a manual key rotation. Not if events follow the run, because the checks for those events would
  // mistake it for a reverted config.
  const mayRotateKey =
    shape !== 'legacy' && afterwards.length === 0 && !happenings.some(({ what }) => SETS_BACK.includes(what));
  const slow: Happening = mayRotateKey ? { at: Math.round(at / 2), what: 'rotate-key' } : upgrade;
  const brief = random.pick<Happening>([
    { at, what: 'cordon', node: machine, forMs },
    { at, what: 'recreate-node', node: machine },
    { at, what: 'approval-pending', forMs },
    { at, what: 'node-status-lag', forMs },
    { at, what: 'older-status', forMs },
  ]);
  return { ...scenario, ...versions, happenings: [...happenings, random.pick([upgrade, slow, brief, brief])] };
}

/** Talos 1.14, 1.15, or a cluster in the middle of that upgrade. Uses its own random stream. */
function recentVersions({ seed, controlPlanes }: Scenario): { talosVersion: string; upgraded?: string[] } {
  const random = createRandom(seed, 'swarm/recent-versions');
  const upgraded = [...new Set([1, 2].map(() => `cp${random.between(1, controlPlanes)}`))];
  const [previous, latest] = [{ talosVersion: PREVIOUS }, { talosVersion: LATEST }];
  return random.pick([previous, previous, latest, latest, { ...previous, upgraded }]);
}
