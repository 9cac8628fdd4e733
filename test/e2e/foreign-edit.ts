import { parseAllDocuments } from 'yaml';
import { createCa, Secret } from '../../pkg/pki/index.ts';
import { createTalosMachine, readTalosconfigFile, selectContext, type TalosMachine } from '../../pkg/talos/index.ts';
import type { RigMachine } from '../talos/machine.ts';

/** Runs `work` with a client that uses this talosconfig and connects directly to one node. */
export async function asAdministrator<T>(
  talosconfig: string,
  { name, address }: RigMachine,
  work: (client: TalosMachine) => Promise<T>,
): Promise<T> {
  const { trust, credentials } = selectContext(await readTalosconfigFile(talosconfig), talosconfig);
  const client = createTalosMachine({ name, address, trust, credentials });
  try {
    return await work(client);
  } finally {
    client.close();
  }
}

/**
 * Replaces `machine.ca` with an unrelated CA, as if someone had applied another cluster's config, and returns the
 * previous config. Nothing breaks immediately on a worker, because the list of accepted CAs is unchanged.
 */
export async function putStrangersCa(client: TalosMachine): Promise<string> {
  const before = (await client.configuration('active')).config.expose();
  const { certificate } = await createCa('talos', { now: Date.now(), backdateMs: 300_000 });
  const held: unknown = parseAllDocuments(before)[0]?.getIn(['machine', 'ca', 'crt']);
  if (typeof held !== 'string' || before.split(held).length !== 2) {
    throw new Error('expected the certificate of machine.ca once in the configuration');
  }
  await applyText(client, before.replace(held, Buffer.from(certificate.pem).toString('base64')));
  return before;
}

/** Applies a complete config without changes. */
export async function applyText(client: TalosMachine, config: string): Promise<void> {
  await client.apply({ config: Secret.of('machine-config', config), mode: 'NO_REBOOT' });
}
