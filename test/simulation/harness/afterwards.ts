import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { createIdentities, createMemory, createSession, observe } from '../../../internal/engine/index.ts';
import type { ObserveInput } from '../../../internal/engine/observe/observe.ts';
import { DEFAULT_SETTINGS } from '../../../internal/rotation/context.ts';
import { decide } from '../../../internal/rotation/decide.ts';
import type { Observation } from '../../../internal/rotation/observation.ts';
import { writeConfiguration } from '../../../internal/simulator/configuration.ts';
import { type SimMachine, viewOf } from '../../../internal/simulator/machine.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { createSimConnections } from '../ports/connections.ts';
import { createProcess, type FaultPlan } from '../ports/faults.ts';
import { stockOf } from '../ports/stock.ts';
import type { SimStore } from '../ports/store.ts';
import { schedule } from './happenings.ts';
import type { Scenario, Violation } from './run.ts';

/** A run that has finished. */
export interface Finished {
  readonly world: World<Mint>;
  readonly store: SimStore;
  readonly scenario: Scenario;
  readonly faults: FaultPlan;
  /** The name of the finished operation. */
  readonly operation: string;
}

/** How long a node that has returned needs to reach a steady state. */
const SETTLE_MS = 120_000;
/** How long a follow-up operation gets to start before it counts as refused. It may have to wait for Nodes first. */
const PATIENCE_MS = 180_000;
const LOOK_MS = 15_000;

/**
 * Checks invariant L9: if a node returns to older secrets between two operations, the next operation refuses to start
 * and reports that node. Nothing watches the cluster in between. If no node was reverted, the next operation starts.
 */
export async function afterwards(finished: Finished): Promise<Violation | undefined> {
  const { world, store, scenario, operation } = finished;
  const { afterwards: happenings = [] } = scenario;
  if (happenings.length === 0) return undefined;
  const { clock } = world;
  const overMs = Math.max(...happenings.map((each) => each.at + ('forMs' in each ? each.forMs : 0)));
  const from = clock.monotonic();
  schedule(world, store, operation, happenings);
  await clock.run(clock.sleep(overMs + SETTLE_MS));
  // With an even number of control planes no operation starts, whether or not a node was reverted.
  if (world.planes().length % 2 === 0) return undefined;
  const before = wentBack(finished);
  const said = await beginNext(finished);
  // A node may have left the cluster in the meantime.
  const back = before.filter((machine) => said !== undefined || world.machines().includes(machine));
  if (world.planes().length % 2 === 0) return undefined;
  world.trace(
    `next operation: ${said === undefined ? 'begins' : 'refuses'}; went back: ${back.map(({ name }) => name).join(', ') || 'nobody'}`,
  );
  const found = judge(back, said);
  return found === undefined ? undefined : { property: 'L9 drift', at: from, message: found };
}

function judge(back: readonly SimMachine[], said: string | undefined): string | undefined {
  const names = back.map(({ name }) => name);
  if (said === undefined)
    return back.length === 0 ? undefined : `another operation began although ${names[0]} went back`;
  if (back.length === 0) return `another operation did not begin although nobody went back: ${said}`;
  // If no API server lists the Nodes, Ichor knows a node only by its address.
  const isNamed = back.some(({ name, address }) => said.includes(name) || said.includes(address));
  // Ichor reports only the first node that it cannot read, which may not be the reverted one.
  return isNamed || /^Machine(Unknown|Untrusted): /.test(said)
    ? undefined
    : `nobody named ${names.join(' or ')}: ${said}`;
}

/** The nodes whose config differs from the one that the bundle renders. */
function wentBack({ world, store, scenario }: Finished): SimMachine[] {
  const { bundle } = store.document;
  return world.machines().filter(({ name, role, config, born }) => {
    const shape = scenario.shape ?? 'typed';
    const { apiServerPort } = viewOf(born, name);
    const wanted = writeConfiguration({
      role,
      shape,
      bundle,
      hostname: name,
      apiServerPort,
      virtualIp: scenario.virtualIp,
    });
    // Compare the config without the comment that a user may have added. Skip nodes that joined during the run, because
    // their configs have another node's hostname.
    return !name.startsWith('joined') && config.replace('# somebody was here\n', '') !== wanted;
  });
}

/** Why a follow-up rotation would not start, or undefined if it would. The cluster is only read. */
async function beginNext({ world, store, scenario, faults }: Finished): Promise<string | undefined> {
  const { clock } = world;
  const operation = store.create('next', { caRotation: { targets: [...scenario.targets] } });
  const look = createOnlooker(world, store, faults);
  const endsAt = clock.monotonic() + PATIENCE_MS;
  for (;;) {
    const decision = decide(await look(operation), { ...DEFAULT_SETTINGS, ...scenario.settings });
    if (decision.kind === 'act') return undefined;
    if (clock.monotonic() >= endsAt) return `${decision.reason}: ${decision.message}`;
    await clock.run(clock.sleep(LOOK_MS));
  }
}

/** Creates a read-only observer that sees the cluster as the engine would for this operation. */
export function createOnlooker(
  world: World<Mint>,
  store: SimStore,
  faults: FaultPlan,
): (operation: TalosOperation) => Promise<Observation> {
  const input = onlookerInput(world, store, faults);
  return async (operation) => (await world.clock.run(observe({ ...input, operation }))).observation;
}

/** What the engine needs to observe a simulated cluster. */
export function onlookerInput(world: World<Mint>, store: SimStore, faults: FaultPlan): Omit<ObserveInput, 'operation'> {
  const { clock, mint } = world;
  const process = createProcess('onlooker');
  const ports = {
    clock,
    connections: createSimConnections(world, process, faults),
    store: store.open(process, faults),
  };
  const stock = stockOf(mint);
  return {
    ports,
    session: createSession(ports, stock.readers),
    identities: createIdentities(clock, (ca, profile) => mint.issue(ca, profile, clock)),
    memory: createMemory(clock, stock.configs),
  };
}
