import type { Remedy } from '../../../../api/v1alpha1/index.ts';
import { setCutOff } from '../../../../internal/simulator/disturbances.ts';
import type { SimMachine } from '../../../../internal/simulator/machine.ts';
import { addNode, leave, replaceNode } from '../../../../internal/simulator/topology.ts';
import { beginReboot, powerOn, storeConfiguration } from '../../../../internal/simulator/transitions.ts';
import type { World } from '../../../../internal/simulator/world.ts';
import type { Hands } from './operator.ts';

/** The Ichor commands that the simulated operator can run. */
export interface Terminal {
  /** Runs the command of a `run` remedy. */
  run(args: readonly string[]): Promise<void>;
  /**
   * Returns the config for a new machine. If the remedy has a command (`args`), that derives it from the machine's
   * original config. Otherwise it is generated from the current bundle.
   */
  configFor(machine: Pick<SimMachine, 'name' | 'role' | 'born'>, args: readonly string[] | undefined): Promise<string>;
}

const HOSTNAME = /^(?<start>hostname: )\S+/m;

/** A config under another hostname. */
export function renamed(config: string, name: string): string {
  return config.replace(HOSTNAME, `$<start>${name}`);
}

/** Carries out remedies on the simulated nodes. It checks only whether a remedy is possible, not whether it is wise. */
export function createHands(world: World, terminal: Terminal): Hands {
  let added = 0;

  async function addControlPlane({ args }: Remedy): Promise<boolean> {
    added += 1;
    const name = `joined-new${added}`;
    const born = renamed(world.planes()[0]?.born ?? '', name);
    const config = await terminal.configFor({ name, role: 'controlplane', born }, args);
    world.trace(`operator: add ${name}`);
    addNode(world, { name, role: 'controlplane', config });
    return true;
  }

  async function replace(machine: SimMachine, { args }: Remedy): Promise<boolean> {
    if (machine.role === 'controlplane' && !world.lost.has(machine) && !world.etcd.canLose(machine)) return false;
    const config = await terminal.configFor(machine, args);
    world.trace(`operator: replace ${machine.name}`);
    return replaceNode(world, machine, { config }) !== undefined;
  }

  return async (remedy) => {
    const { action, node = '', args = [] } = remedy;
    if (action === 'add-control-plane') return addControlPlane(remedy);
    if (action === 'run') {
      world.trace(`operator: ichor ${args.join(' ')}`);
      await terminal.run(args);
      return true;
    }
    if (action === 'remove' && world.strayNodes.delete(node)) {
      world.trace(`operator: delete the Node ${node}`);
      return true;
    }
    // Without an API server, Ichor knows a node only by its address.
    const machine = world.find(node) ?? world.at(node);
    if (machine === undefined) return false;
    if (action === 'replace') return replace(machine, remedy);
    const deed = deedFor(world, machine, remedy);
    if (deed === undefined) return false;
    world.trace(`operator: ${action} ${action === 'lend-token' ? remedy.controlPlane : machine.name}`);
    deed();
    return true;
  };
}

function deedFor(world: World, machine: SimMachine, { action, controlPlane = '' }: Remedy): (() => void) | undefined {
  const plane = world.find(controlPlane);
  const { isUp, isCutOff, node, name } = machine;
  switch (action) {
    case 'power-on':
      if (world.lost.has(machine) || (isUp && !isCutOff)) return undefined;
      return () => (isUp ? setCutOff(world, machine, false) : powerOn(world, machine));
    case 'reboot':
      return isUp ? () => beginReboot(world, machine) : undefined;
    case 'uncordon':
      return node && (() => Object.assign(node, { unschedulable: false, resourceVersion: node.resourceVersion + 1 }));
    case 'remove':
      return () => leave(world, machine, 'lost', 0);
    case 'copy-secrets':
      return (
        plane &&
        (() => {
          storeConfiguration(world, machine, renamed(plane.config, name), { staged: true });
          beginReboot(world, machine);
        })
      );
    case 'lend-token':
      return plane && isUp ? () => lendToken(world, plane, machine) : undefined;
    default:
      // Other remedies cannot be simulated: waiting has already failed, and free-text advice needs a person.
      return undefined;
  }
}

/** How long a control plane temporarily uses a worker's Talos token. The worker retries trustd within this time. */
const LENT_MS = 10_000;

function lendToken(world: World, plane: SimMachine, worker: SimMachine): void {
  const { config } = plane;
  const [own = '', theirs = ''] = [plane, worker].map(({ join }) => join.secrets.talosToken?.expose());
  storeConfiguration(world, plane, config.replace(own, theirs), { staged: false });
  world.clock.schedule(LENT_MS, () => {
    if (!plane.config.includes(own)) storeConfiguration(world, plane, config, { staged: false });
  });
}
