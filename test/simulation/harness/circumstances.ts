import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import { runOperation } from '../../../internal/engine/index.ts';
import { createMint, type Mint, WORLD_START } from '../../../internal/simulator/mint.ts';
import { rootCaFile } from '../../../internal/simulator/root-ca.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { talosHas } from '../../../pkg/machineconfig/talos-versions.ts';
import { acknowledge, createSimEngine } from '../ports/engine.ts';
import { createFaultPlan, createProcess } from '../ports/faults.ts';
import { plantRecord } from '../ports/foreign-records.ts';
import { type BundleText, rewriteEtcdBundle } from '../ports/hand-edits.ts';
import type { KeySourceFault } from '../ports/key-source.ts';
import type { SimStore } from '../ports/store.ts';
import type { Scenario } from './run.ts';

/** What is unusual about a cluster before its rotation begins. */
export interface Circumstances {
  /** The start time of the simulation, in ISO 8601. The cluster's CAs are nine years old at that time. */
  readonly date?: string;
  /** An old CA expires `inMs` after the start. A negative value means that it has already expired. */
  readonly expiry?: { readonly target: 'talos' | 'kubernetes-aggregator'; readonly inMs: number };
  /** One node's clock is ahead by `aheadMs`, or behind if that is negative. */
  readonly skew?: { readonly machine: string; readonly aheadMs: number };
  /** Nodes that already run Talos 1.15.0, in the middle of an upgrade. */
  readonly upgraded?: readonly string[];
  /** Every node also accepts a Kubernetes CA of the owner's. */
  readonly thirdCa?: boolean;
  readonly keySource?: KeySourceFault;
  /** How the etcd CA's PEM text is formatted in the configs. Only for runs that rotate that CA. */
  readonly etcdBundle?: BundleText;
  /** The store contains another cluster's rotation record, until a user removes it after this time. */
  readonly foreignRecordMs?: number;
  /** The size of the largest rotation record that the store accepts. */
  readonly recordLimitBytes?: number;
  /**
   * Rotations before the run, as the numbers of the pre-generated CA sets that the cluster has had since its creation.
   * The run itself rotates from set 0 to set 1, so with `[1]` it returns to the cluster's original CAs.
   */
  readonly earlier?: readonly number[];
}

const YEAR_MS = 365 * 86_400_000;
/** How many sets of CAs to pre-generate: the old set, the new set, and two unrelated ones. */
const GENERATIONS = 4;

/** The mint (pre-generated secrets) for a scenario: the usual one, unless it needs other dates, other keys or more CAs. */
export async function mintFor(scenario: Scenario, usual: Mint): Promise<Mint> {
  const { date, expiry, earlier, targets, foreignRecordMs, happenings = [] } = scenario;
  const isSwapped = happenings.some(({ what }) => what === 'swap-record');
  const isStronger = hasStrongerCas(scenario);
  if (!isStronger && (date ?? expiry ?? earlier ?? foreignRecordMs) === undefined && !isSwapped) return usual;
  const key = JSON.stringify([isStronger, date, expiry, earlier && [earlier, targets]]);
  const known = mints.get(usual) ?? new Map<string, Mint>();
  const mint = known.get(key) ?? (await createUnusualMint(scenario));
  mints.set(usual, known.set(key, mint));
  return mint;
}

/** Caches the variants of each `Mint` (pre-generated secrets) that have other dates or more CAs. */
const mints = new WeakMap<Mint, Map<string, Mint>>();

function hasStrongerCas({ talosVersion }: Scenario): boolean {
  return talosVersion !== undefined && talosHas(talosVersion, 'strongerCas');
}

function createUnusualMint(scenario: Scenario): Promise<Mint> {
  const { date, expiry, earlier = [], targets } = scenario;
  const startsAt = date === undefined ? WORLD_START : Date.parse(date);
  const leftMs = (target: CaTarget) => (target === expiry?.target ? expiry.inMs : YEAR_MS);
  return createMint(Math.max(GENERATIONS, ...earlier.map((generation) => generation + 1)), {
    ...(hasStrongerCas(scenario) && { algorithm: 'ecdsa-p384' }),
    startsAt,
    madeAt: (target, generation) => (generation === 0 ? startsAt + leftMs(target) - 10 * YEAR_MS : undefined),
    bornWith: (target) => (targets.includes(target) ? (earlier[0] ?? 0) : 0),
  });
}

/** Applies a scenario's circumstances to a new simulated cluster and its store. */
export async function prepare(world: World<Mint>, store: SimStore, scenario: Scenario): Promise<void> {
  const { earlier = [], skew, etcdBundle, foreignRecordMs, recordLimitBytes } = scenario;
  for (const machine of world.machines()) {
    if (!scenario.upgraded?.includes(machine.name)) continue;
    machine.version = '1.15.0';
    if (machine.plane) machine.plane.controllerManager.rootCa = rootCaFile(machine.version, machine.taken);
  }
  for (const generation of [...earlier, 0].slice(1)) await rotateTo(world, store, scenario, generation);
  for (const machine of world.machines()) if (machine.name === skew?.machine) machine.clockAheadMs = skew.aheadMs;
  if (etcdBundle !== undefined) rewriteEtcdBundle(world, etcdBundle);
  if (foreignRecordMs !== undefined) plantRecord(world, store, foreignRecordMs);
  if (recordLimitBytes !== undefined) store.recordLimitBytes = recordLimitBytes;
}

/** The time limit for a rotation that prepares the cluster for a run. If it is exceeded, that run fails. */
const PATIENCE_MS = 1_800_000;

async function rotateTo(world: World<Mint>, store: SimStore, scenario: Scenario, generation: number): Promise<void> {
  const { clock, mint } = world;
  const name = `earlier-${store.operations.size}`;
  store.create(name, { caRotation: { targets: [...scenario.targets] } });
  const engine = createSimEngine({
    world,
    store,
    faults: createFaultPlan(world, [], undefined),
    process: createProcess(name),
    settings: scenario.settings,
    newCa: async (target) => mint.ca(target, generation),
  });
  const endsAt = clock.monotonic() + PATIENCE_MS;
  const running = runOperation({
    engine,
    clock,
    name,
    onLook: ({ operation }) => {
      acknowledge(world, store, operation);
      return clock.monotonic() >= endsAt;
    },
  });
  world.trace(`${name} ${await clock.run(running)}`);
}
