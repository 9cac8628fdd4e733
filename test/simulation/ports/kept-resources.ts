import { HARDWARE_RESOURCES } from '../../../internal/simulator/hardware.ts';
import type { SimMachine } from '../../../internal/simulator/machine.ts';
import { specOf } from '../../../internal/simulator/resources.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { type Resource, STATIC_POD_STATUS } from '../../../pkg/talos/index.ts';

/** Identifies the requested Talos resource. */
export interface ResourceAsked {
  readonly type: string;
  readonly namespace: string;
  readonly id: string;
}

/** The node state that its Talos resources are derived from. `revision` counts in-place changes to that state. */
type Facts = Pick<SimMachine, 'bootId' | 'revision' | 'taken' | 'api' | 'view'> & { readonly leaf: string | undefined };

interface Kept {
  readonly facts: Facts;
  readonly resources: Map<string, Resource<unknown> | undefined>;
}

/**
 * Returns a resource as the Talos API would. It is cached until its inputs change, because it is read about a hundred
 * times between two changes.
 */
export function resourceOf(world: World, machine: SimMachine, asked: ResourceAsked): Resource<unknown> | undefined {
  if (asked.type in HARDWARE_RESOURCES || asked.type === STATIC_POD_STATUS.type)
    return makeResource(world, machine, asked);
  const { resources } = keptOf(machine);
  const known = resources.get(asked.type);
  if (known?.metadata.id === asked.id) return known;
  const made = makeResource(world, machine, asked);
  resources.set(asked.type, made);
  return made;
}

const kept = new WeakMap<SimMachine, Kept>();

function keptOf(machine: SimMachine): Kept {
  const known = kept.get(machine);
  if (known !== undefined && isOf(known.facts, machine)) return known;
  const { bootId, revision, taken, api, view, plane } = machine;
  const made = { facts: { bootId, revision, taken, api, view, leaf: plane?.etcdLeaf }, resources: new Map() };
  kept.set(machine, made);
  return made;
}

function isOf(facts: Facts, { bootId, revision, taken, api, view, plane }: SimMachine): boolean {
  return (
    facts.taken === taken &&
    facts.api === api &&
    facts.view === view &&
    facts.revision === revision &&
    facts.leaf === plane?.etcdLeaf &&
    facts.bootId === bootId
  );
}

function makeResource(world: World, machine: SimMachine, asked: ResourceAsked): Resource<unknown> | undefined {
  const spec = HARDWARE_RESOURCES[asked.type]?.(machine.hardware, machine.version);
  const found = spec ? { name: asked.type, spec } : specOf(world, machine, asked.type);
  if (found === undefined) return undefined;
  const now = world.clock.now() + machine.clockAheadMs;
  return {
    metadata: {
      ...asked,
      version: machine.versions.get(found.name) ?? 1n,
      phase: 'running',
      owner: 'simulator',
      created: now,
      updated: machine.updatedAt.get(asked.type) ?? now,
      finalizers: [],
      labels: {},
      annotations: {},
    },
    spec: found.spec,
  };
}
