import type { World } from '../../../../internal/simulator/index.ts';

/** The times at which a process of Ichor was killed or lost its lease. */
export function processEnds(world: World): number[] {
  return world.lines.filter(({ what }) => / (died|overtaken)$/.test(what)).map(({ at }) => at);
}
