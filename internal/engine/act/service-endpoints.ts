import type { KubeClient, KubeObject } from '../../../pkg/kube/index.ts';
import { readExtraArgs } from '../../../pkg/machineconfig/extra-args.ts';
import type { ListedMachine } from '../machines.ts';
import { SERVICE_SLICE_PATH } from '../observe/api-server.ts';
import type { Actor } from './actor.ts';

const DEADLINE_MS = 2_000;

/** The time that kube-proxy gets to see a change. */
const DELIVERY_MS = 200;

const MOST_TRIES = 3;

interface EndpointSlice extends KubeObject {
  readonly endpoints?: readonly { readonly addresses: readonly string[] }[] | null;
}

/**
 * Takes a running API server out of the `kubernetes` Service for a few seconds, until the API servers list it again.
 * It never throws. See docs/adr/0005-a-new-api-server-is-required.md.
 */
export async function withdrawFromService(actor: Actor, machine: ListedMachine): Promise<void> {
  const { session, observed, ports } = actor;
  const others = observed.machines.filter(({ name, role }) => role === 'controlplane' && name !== machine.name);
  const addresses = [machine.address, ...(machine.otherAddresses ?? [])];
  try {
    if (others.length === 0 || !(await hasReconciler(actor, machine))) return;
    const until = ports.clock.monotonic() + DEADLINE_MS;
    for (let tries = 0; tries < MOST_TRIES && ports.clock.monotonic() < until; tries += 1) {
      if (!(await session.anyKube(others, (client) => removeEndpoint(client, addresses)))) return;
      await ports.clock.sleep(DELIVERY_MS);
    }
  } catch {
    // The next step is safe without it.
  }
}

/** With another reconciler than the default one, nothing may restore the address. */
async function hasReconciler({ session }: Actor, machine: ListedMachine): Promise<boolean> {
  const active = await session.talos(machine, (client) => client.configuration('active', { deadlineMs: DEADLINE_MS }));
  const type = readExtraArgs(active.config.expose()).apiServer.get('endpoint-reconciler-type')?.at(-1);
  return type === undefined || type === 'lease';
}

/** Returns whether it changed the slice. The last endpoint stays. */
async function removeEndpoint(client: KubeClient, addresses: readonly string[]): Promise<boolean> {
  const call = { path: SERVICE_SLICE_PATH, doing: 'update the kubernetes Service', deadlineMs: DEADLINE_MS };
  const { metadata, endpoints } = await client.request<EndpointSlice>({ ...call, method: 'GET' });
  const rest = endpoints?.filter((each) => !each.addresses.some((address) => addresses.includes(address))) ?? [];
  if (rest.length === 0 || rest.length === endpoints?.length) return false;
  const body = { metadata: { resourceVersion: metadata.resourceVersion }, endpoints: rest };
  await client.request({ ...call, method: 'PATCH', body, contentType: 'application/merge-patch+json' });
  return true;
}
