import type { Observation } from '../observation.ts';

/** Whether control planes are cordoned and drained before a reboot. On a single node, pods have nowhere to go. */
export function drainsNodes({ operation, machines }: Pick<Observation, 'operation' | 'machines'>): boolean {
  const { drain = 'Auto' } = operation.spec;
  return drain === 'Auto' ? machines.length > 1 : drain === 'Always';
}
