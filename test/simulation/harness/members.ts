import type { SimMachine } from '../../../internal/simulator/machine.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import type { World } from '../../../internal/simulator/world.ts';

/**
 * The world as the checkers see it: without machines that are destroyed, and without excluded workers that have been
 * unreachable. Ichor promises nothing about either.
 */
export function membersOf(world: World<Mint>, excluded: () => readonly string[]): World<Mint> {
  const missed = new WeakSet<SimMachine>();
  function isMember(machine: SimMachine): boolean {
    const isAway = !machine.isUp || machine.isCutOff || machine.apid.state === 'no-certificate';
    if (isAway && excluded().includes(machine.name)) missed.add(machine);
    return !missed.has(machine) && !world.lost.has(machine);
  }
  return Object.assign(Object.create(world) as World<Mint>, {
    machines: () => world.machines().filter(isMember),
    planes: () => world.planes().filter(isMember),
  });
}
