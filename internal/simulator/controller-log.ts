import { talosHas } from '../../pkg/machineconfig/index.ts';
import type { SimMachine } from './machine.ts';

const COLOURS = { INFO: 34, ERROR: 31 } as const;

/**
 * Builds the part of a node's controller log that Ichor reads. If discovery or NTS is failing, the log has an error for
 * it with the current time.
 */
export function controllerLogOf({ hardware, version }: SimMachine, now: number): string[] {
  const line = (level: keyof typeof COLOURS, message: string, controller: string): string => {
    const shown = talosHas(version, 'colouredLogLevels') ? `\u001b[${COLOURS[level]}m${level}\u001b[0m` : level;
    return `${new Date(now).toISOString()} ${shown} ${message} {"component": "controller-runtime", "controller": "${controller}"}`;
  };
  return [
    line('INFO', 'setting hostname', 'network.HostnameSpecController'),
    ...(hardware.cannotDiscover ? [line('ERROR', 'hello failed', 'cluster.DiscoveryServiceController')] : []),
    ...(hardware.ntsFails ? [line('ERROR', 'time query error', 'time.SyncController')] : []),
  ];
}
