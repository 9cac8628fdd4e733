import { createRandom } from '../../internal/simulator/index.ts';
import type { Happening, Scenario } from './harness/index.ts';

const LATEST = '1.14.1';

/** One of every minor version of Talos that Ichor supports, oldest first. */
const TALOS_VERSIONS: readonly string[] = ['1.9.0', '1.10.0', '1.11.0', '1.12.0', '1.13.2', LATEST];

/** Who brings back a configuration of before a key rotation loses the Secrets by their own hand. */
const SETS_BACK: readonly Happening['what'][] = ['restore', 'replace', 'join', 'state-full'];

/** A scenario of the swarm on any version of Talos, now and then with maintenance beside it; out of a stream of its own. */
export function withMaintenance(scenario: Scenario): Scenario {
  const { seed, shape, controlPlanes, workers, happenings = [], afterwards = [] } = scenario;
  const random = createRandom(seed, 'swarm/maintenance');
  const talosVersion = shape === 'legacy' ? random.pick(TALOS_VERSIONS) : LATEST;
  if (!random.chance(0.35)) return { ...scenario, talosVersion };
  const at = random.between(1_000, 400_000);
  const forMs = random.between(5_000, 120_000);
  const number = random.between(1, controlPlanes + workers);
  const machine = number <= controlPlanes ? `cp${number}` : `w${number - controlPlanes}`;
  // The latest is installed over itself, as for another set of extensions.
  const to = TALOS_VERSIONS[TALOS_VERSIONS.indexOf(talosVersion) + 1] ?? LATEST;
  const upgrade: Happening = { at, what: 'upgrade', machine, to };
  // Afterwards every change of a configuration counts as going back.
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
  return { ...scenario, talosVersion, happenings: [...happenings, random.pick([upgrade, slow, brief, brief])] };
}
