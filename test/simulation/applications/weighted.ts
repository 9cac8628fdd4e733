import type { Random } from '../../../internal/simulator/index.ts';

/** Picks a key in proportion to its weight. `none` stands for undefined. */
export function weighted<K extends string>(random: Random, weights: Record<K, number>): Exclude<K, 'none'> | undefined {
  const key = random.pick(Object.entries<number>(weights).flatMap(([each, weight]) => Array(weight).fill(each)));
  return key === 'none' ? undefined : key;
}
