import type { SimMachine } from './machine.ts';
import { draw, type Span } from './timing.ts';
import type { World } from './world.ts';

/**
 * Schedules an action on a node after a random delay. It is skipped if the node has rebooted or been replaced by then.
 */
export function later(world: World, machine: SimMachine, span: Span, act: () => void): void {
  const { boot } = machine;
  world.clock.schedule(draw(world.random(`${machine.name}/${boot}/${world.clock.monotonic()}`), span), () => {
    if (machine.boot === boot && world.find(machine.name) === machine) act();
  });
}
