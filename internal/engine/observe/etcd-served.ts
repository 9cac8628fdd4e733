import { type Certificate, parseCertificate } from '../../../pkg/pki/index.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import type { Session } from '../session.ts';
import { readingOf } from '../unknown.ts';
import { signedBy } from './machine.ts';
import { locate } from './refusals.ts';

/** The input for reading the certificates that etcd serves. */
export interface ServedInput {
  readonly session: Session;
  readonly machine: MachineObservation;
  readonly authorities: readonly Certificate[];
  /** Whether the node's certificate files may replace the probe of a port that this host cannot reach. */
  readonly allowIndirect: boolean;
}

/** Which CA signed the certificates that etcd serves to clients and peers now. */
export function observeEtcdServed(input: ServedInput): Promise<NonNullable<MachineObservation['etcdServed']>> {
  return readingOf(async () => {
    const leaves = await Promise.all([servedLeaf(input, 2379, 'server.crt'), servedLeaf(input, 2380, 'peer.crt')]);
    const [client, peer] = leaves.map((leaf) => input.authorities.find((ca) => signedBy(leaf, ca))?.fingerprint);
    return { client, peer };
  });
}

async function servedLeaf(input: ServedInput, port: number, file: string): Promise<Certificate> {
  const { session, machine, authorities: trust } = input;
  const host = locate(machine).etcdAddress ?? machine.address;
  // etcd shows its certificate before it rejects a client that has none.
  const { chain, verdict, detail } = await session.connections.probeTls({ host, port, trust });
  if (chain[0] !== undefined) return chain[0];
  const isHealthy = machine.talos.known && machine.talos.value.etcdService?.healthy === true;
  if (!input.allowIndirect || !isHealthy) throw new Error(`${verdict}: ${detail}`);
  // etcd loads this file again for every handshake.
  const path = `/system/secrets/etcd/${file}`;
  const pem = await session.talos(machine, (client) => client.readFile(path, { deadlineMs: 10_000 }));
  return parseCertificate(pem.toString('utf8'), `${path} on ${machine.name}`);
}
