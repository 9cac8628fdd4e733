import type { Certificate } from '../../../pkg/pki/index.ts';
import type { ListedMachine } from '../machines.ts';
import type { Connections } from '../ports.ts';
import { signedBy } from './machine.ts';

/**
 * The names of the nodes whose kubelet serves a certificate signed by this Kubernetes CA (`rotate-server-certificates`)
 * instead of a self-signed one. The probe presents no certificate and trusts none. Unreachable nodes are left out.
 */
export async function kubeletsSignedBy(
  ca: Certificate,
  {
    connections,
    machines,
  }: {
    readonly connections: Pick<Connections, 'probeTls'>;
    readonly machines: readonly Pick<ListedMachine, 'name' | 'address'>[];
  },
): Promise<string[]> {
  const found = await Promise.all(
    machines.map(async ({ name, address }) => {
      const { chain } = await connections.probeTls({ host: address, port: 10_250, alpn: [], trust: [] });
      const [leaf] = chain;
      return leaf !== undefined && signedBy(leaf, ca) ? name : undefined;
    }),
  );
  return found.filter((name) => name !== undefined);
}
