import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import type { Reconciled } from '../../../internal/engine/index.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import { createWorld } from '../../../internal/simulator/world.ts';
import type { CallLog } from './call-log.ts';
import { acknowledge, createSimEngine } from './engine.ts';
import { createFaultPlan, createProcess } from './faults.ts';
import { createSimStore } from './store.ts';

/** One of many clusters that a single process manages. The test runs its reconciles one at a time. */
export interface FleetCluster {
  /** Reconciles once, and advances the clock to the next reconcile. Returns `undefined` when the rotation is over. */
  step(): Promise<Reconciled | undefined>;
  /** The current virtual time, in milliseconds. */
  now(): number;
  /** When each node last answered each read call on its own API. */
  readonly reads: CallLog['reads'];
}

/** How a cluster of a fleet is made. */
export interface FleetOptions {
  readonly seed: number;
  readonly controlPlanes: number;
  readonly workers: number;
  readonly targets: readonly CaTarget[];
  readonly mint: Mint;
}

/** A cluster with an operation and an engine of its own. */
export function createFleetCluster({ targets, ...options }: FleetOptions): FleetCluster {
  const world = createWorld(options);
  const store = createSimStore(world);
  const faults = createFaultPlan(world, []);
  const engine = createSimEngine({ world, store, faults, process: createProcess('fleet') });
  const { name } = store.create('rotate', { caRotation: { targets: [...targets] } }).metadata;
  return {
    now: () => world.clock.monotonic(),
    reads: faults.log.reads,
    async step() {
      const reconciled = await world.clock.run(engine.reconcile(name));
      if (reconciled === undefined) return undefined;
      acknowledge(world, store, reconciled.operation);
      if (reconciled.recheckAfterMs === undefined) return undefined;
      await world.clock.run(world.clock.sleep(reconciled.recheckAfterMs));
      return reconciled;
    },
  };
}
