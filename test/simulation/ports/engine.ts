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

/** What an engine in a simulated world is made of. */
export interface SimEngineOptions {
  readonly world: World<Mint>;
  readonly store: SimStore;
  readonly faults: FaultPlan;
  readonly process: SimProcess;
  /** None unless given. */
  readonly views?: ViewFaults;
  /** Generation 1 of the mint unless given. */
  readonly newCa?: KeySource;
  readonly settings?: Partial<Settings> | undefined;
}

/** The engine of the product over a simulated world: only what it reaches, and where its CAs come from, is another. */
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

/** People take a while to take the credentials that they are offered. */
const HANDOFF_MS = 8_000;

/** The operator acknowledges the hand-off, once for every time that it is asked for. */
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
