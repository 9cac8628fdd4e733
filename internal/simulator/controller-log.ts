import type { SimMachine } from './machine.ts';

/** The lines of a node's controller log that Ichor reads: a client that keeps failing has just failed. */
export function controllerLogOf({ hardware }: SimMachine, now: number): string[] {
  const error = (message: string, controller: string): string =>
    `${new Date(now).toISOString()} ERROR ${message} {"component": "controller-runtime", "controller": "${controller}"}`;
  return [
    ...(hardware.cannotDiscover ? [error('hello failed', 'cluster.DiscoveryServiceController')] : []),
    ...(hardware.ntsFails ? [error('time query error', 'time.SyncController')] : []),
  ];
}
