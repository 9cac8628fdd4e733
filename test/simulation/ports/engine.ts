import { HANDOFF_ANNOTATION, handoffToken, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { createEngine, type Engine } from '../../../internal/engine/index.ts';
import { DEFAULT_SETTINGS, type Settings } from '../../../internal/rotation/context.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { createSimConnections } from './connections.ts';
import type { FaultPlan, SimProcess } from './faults.ts';
import { joinToolsOf } from './join-tools.ts';
import type { KeySource } from './key-source.ts';
import { keyToolsOf } from './key-tools.ts';
import { stockOf } from './stock.ts';
import { createSimHook } from './storage.ts';
import type { SimStore } from './store.ts';
import { withViews } from './views/connections.ts';
import type { ViewFaults } from './views/view-faults.ts';

/** The dependencies of an engine in a simulated cluster. */
export interface SimEngineOptions {
  readonly world: World<Mint>;
  readonly store: SimStore;
  readonly faults: FaultPlan;
  readonly process: SimProcess;
  /** The faults to inject into responses. There are none by default. */
  readonly views?: ViewFaults;
  /** The source of new CAs. Defaults to the first pre-generated set after the cluster's own. */
  readonly newCa?: KeySource;
  readonly settings?: Partial<Settings> | undefined;
}

/** Creates the product's engine for a simulated cluster. Only its connections and its source of CAs are replaced. */
export function createSimEngine({ world, store, faults, process, views, settings, newCa }: SimEngineOptions): Engine {
  const { clock, mint } = world;
  const stock = stockOf(mint);
  const connections = createSimConnections(world, process, faults);
  return createEngine({
    ports: {
      clock,
      connections: views === undefined ? connections : withViews({ world, process, faults, views }, connections),
      store: store.open(process, faults),
      keyTools: keyToolsOf(world),
      joinTools: joinToolsOf(world),
      evacuation: createSimHook(world, store.storage, { process, faults }),
    },
    settings: { ...DEFAULT_SETTINGS, ...settings },
    newCa: newCa ?? (async (target) => mint.ca(target, 1)),
    configs: stock.configs,
    render: stock.render,
    readers: stock.readers,
    issueLeaf: (ca, profile) => {
      const { cn = '', o = [] } = profile.subject;
      const usages = [...profile.usages];
      faults.log.issued.push({ subject: [...[o].flat(), cn].join(), usages, validityMs: profile.validityMs ?? 0 });
      return mint.issue(ca, profile, clock);
    },
  });
}

/** How long the simulated user takes to switch to the new credentials. */
const HANDOFF_MS = 8_000;

/** Simulates the operator, who acknowledges each hand-off once. */
export function acknowledge(world: World, store: SimStore, operation: TalosOperation): void {
  if (operation.status.stage !== 'AwaitingCredentials') return;
  const token = handoffToken(operation.status.caRotation);
  if (operation.metadata.annotations[HANDOFF_ANNOTATION] === token) return;
  world.clock.schedule(HANDOFF_MS, () => {
    store.edit(operation.metadata.name, (current) =>
      current.metadata.annotations[HANDOFF_ANNOTATION] === token
        ? current
        : {
            ...current,
            metadata: {
              ...current.metadata,
              annotations: { ...current.metadata.annotations, [HANDOFF_ANNOTATION]: token },
            },
          },
    );
  });
}
