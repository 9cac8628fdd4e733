import type { Connections } from '../ports.ts';

/** Connections to nodes that keep audit and apid logs. */
export interface ConnectionsWithLogs extends Connections {
  readonly hasLogs: true;
}

/** Simulated nodes have no logs, and their rotations check neither clients nor other access. */
export function hasLogs(connections: Connections): connections is ConnectionsWithLogs {
  return 'hasLogs' in connections;
}
