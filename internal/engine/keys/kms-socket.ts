import type { MachineRef, Session } from '../session.ts';
import { readingOf } from '../unknown.ts';

/** The flag of a listening socket in `/proc/net/unix`. */
const LISTENING = '00010000';

/**
 * The nodes on which nothing listens at a KMS endpoint. Only abstract Unix sockets are checked, because a socket path
 * refers to a mount inside the API server's pod. A node that cannot be read is left to the API server's own health
 * check.
 */
export async function nodesWithoutPlugin(
  session: Session,
  nodes: readonly MachineRef[],
  endpoint: string,
): Promise<string[]> {
  const name = /^unix:\/\/\/(@[^\s%?#]+)$/.exec(endpoint)?.[1];
  if (name === undefined) return [];
  const missing = await Promise.all(
    nodes.map(async (node) => {
      const table = await readingOf(() =>
        session.talos(node, (client) => client.readFile('/proc/net/unix', { deadlineMs: 10_000 })),
      );
      return table.known && !isListening(table.value.toString(), name) ? [node.name] : [];
    }),
  );
  return missing.flat();
}

function isListening(table: string, name: string): boolean {
  return table.split('\n').some((line) => {
    const columns = line.split(/\s+/);
    return columns[3] === LISTENING && columns[7] === name;
  });
}
