import type { Container, NodeObject, PodObject, PodSpec, Quantities } from '../objects.ts';
import { isFinished } from '../workloads/pods.ts';

/** Amounts by the name of their resource, in thousandths, so that sums of CPU requests are exact. */
export type Resources = ReadonlyMap<string, number>;

/** The number that a quantity such as `2Gi`, `250m` or `1e3` stands for. NaN if it is malformed. */
export function quantityOf(text: string): number {
  const [, digits, prefix = ' ', binary] = /^(.+?)(?:([numkKMGTPE])(i)?)?$/.exec(text) ?? [];
  return Number(digits) * (binary ? 1_024 : 1_000) ** ('num kMGTPE'.indexOf(prefix.replace('K', 'k')) - 3);
}

function parsed(quantities: Quantities = {}): Resources {
  return new Map(Object.entries(quantities).map(([name, text]) => [name, Math.round(quantityOf(text) * 1_000)]));
}

function combined(all: readonly Resources[], combine = (a: number, b: number): number => a + b): Resources {
  const total = new Map<string, number>();
  for (const each of all) for (const [name, amount] of each) total.set(name, combine(total.get(name) ?? 0, amount));
  return total;
}

/** What the scheduler reserves for a pod. An init container runs beside only the sidecars that precede it. */
export function requestsOf({ containers = [], initContainers = [], resources, overhead }: PodSpec): Resources {
  // In a template, a missing request has not been set to the limit yet.
  const sum = (some: readonly Container[]): Resources =>
    combined(some.map((each) => parsed({ ...each.resources?.limits, ...each.resources?.requests })));
  const sidecars = (end?: number): Container[] =>
    initContainers.slice(0, end).filter(({ restartPolicy }) => restartPolicy === 'Always');
  const phases = [...initContainers.map((each, index) => [...sidecars(index), each]), [...sidecars(), ...containers]];
  const peak = new Map([...combined(phases.map(sum), Math.max), ...parsed(resources?.requests)]);
  return combined([peak, parsed({ ...overhead, pods: '1' })]);
}

/** What remains of `free` after these requests. */
export function without(free: Resources, requests: Resources): Resources {
  return new Map([...free].map(([name, amount]) => [name, amount - (requests.get(name) ?? 0)]));
}

/** What a node with these pods has left, once the terminating ones are gone. */
export function freeOn({ status }: NodeObject, pods: readonly PodObject[]): Resources {
  const staying = pods.filter((pod) => !isFinished(pod) && pod.metadata.deletionTimestamp === undefined);
  return without(parsed(status?.allocatable), combined(staying.map(({ spec }) => requestsOf(spec))));
}

/** Whether a pod fits on a node. A node has none of a resource that it does not list, such as a GPU. */
export function hasRoom(free: Resources, requests: Resources): boolean {
  return ![...requests].some(([name, amount]) => amount > Math.max(0, free.get(name) ?? 0));
}
