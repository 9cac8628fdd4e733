import { scanCertificates } from '../../../pkg/pki/index.ts';
import type { ListedMachine } from '../machines.ts';
import type { Session } from '../session.ts';

const KUBELET_CLIENT_FILE = '/var/lib/kubelet/pki/kubelet-client-current.pem';

/** Whether the kubelet of this node uses the certificate with this fingerprint. False if that cannot be read. */
export type HeldByNode = (node: string, fingerprint: string) => Promise<boolean>;

/** Creates a check of whether a node's kubelet uses a client certificate. It reads each node at most once. */
export function heldByNodes(session: Pick<Session, 'talos'>, machines: readonly ListedMachine[]): HeldByNode {
  const held = new Map<string, Promise<string[]>>();
  async function read(machine: ListedMachine | undefined): Promise<string[]> {
    if (machine === undefined) return [];
    const file = await session.talos(machine, (client) => client.readFile(KUBELET_CLIENT_FILE));
    return scanCertificates(file.toString()).certificates.map(({ fingerprint }) => fingerprint);
  }
  return async (node, fingerprint) => {
    const reading = held.getOrInsertComputed(node, () =>
      read(machines.find(({ name }) => name === node)).catch((): string[] => []),
    );
    return (await reading).includes(fingerprint);
  };
}
