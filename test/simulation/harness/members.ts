import type { OperationSpec } from '../../../api/v1alpha1/index.ts';
import type { SimMachine } from '../../../internal/simulator/machine.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import type { World } from '../../../internal/simulator/world.ts';

/**
 * The world as the checkers see it: without machines that are destroyed, and without excluded workers that have been
 * unreachable or, after a leak, are sent no secrets. A worker that comes too late to join with the old bootstrap
 * token is not a member either. Ichor promises nothing about any of these.
 */
export function membersOf(world: World<Mint>, spec: () => OperationSpec | undefined): World<Mint> {
  const missed = new WeakSet<SimMachine>();
  let lastSpec: OperationSpec | undefined;
  function isMember(machine: SimMachine): boolean {
    const isAway = !machine.isUp || machine.isCutOff || machine.apid.state === 'no-certificate';
    // An operation that was deleted too late is gone as soon as it completes.
    lastSpec = spec() ?? lastSpec;
    const { excludeNodes = [], rotation } = lastSpec ?? {};
    const isDenied = rotation?.compromised === true && !rotation.nodes?.some(({ name }) => name === machine.name);
    if ((isAway || isDenied) && excludeNodes.includes(machine.name)) missed.add(machine);
    const isShutOut = machine.role === 'worker' && !machine.node && rotation?.targets?.includes('bootstrap-token');
    return !isShutOut && !missed.has(machine) && !world.lost.has(machine);
  }
  return Object.assign(Object.create(world) as World<Mint>, {
    machines: () => world.machines().filter(isMember),
    planes: () => world.planes().filter(isMember),
  });
}
