import type { KubeClient, KubeObject } from '../../../pkg/kube/index.ts';
import { readExtraArgs } from '../../../pkg/machineconfig/extra-args.ts';
import type { ListedMachine } from '../machines.ts';
import { SERVICE_SLICE_PATH } from '../observe/api-server.ts';
import type { Actor } from './actor.ts';

const DEADLINE_MS = 2_000;

/** The time that kube-proxy gets to see a change. */
const DELIVERY_MS = 200;

const MOST_TRIES = 3;

/**
 * The longest time to keep an API server out of the Service. A virtual IP moves 1.2 to 2.1 s after the kubelet's
 * restart.
 */
const KEEP_MS = 5_000;
const KEEP_POLL_MS = 100;

interface EndpointSlice extends KubeObject {
  readonly endpoints?: readonly { readonly addresses: readonly string[] }[] | null;
}

/** An API server that Ichor took out of the `kubernetes` Service. Every API server restores its address within 10 s. */
export interface Withdrawal {
  /**
   * Removes the address again whenever it returns, until `isOver` is true or a few seconds pass. Resolves to whether
   * the address was certainly out of the Service at the moment that `isOver` became true. Never throws.
   */
  keepUntil(isOver: () => Promise<boolean>): Promise<boolean>;
}

/**
 * Takes a running API server out of the `kubernetes` Service. Returns `undefined` if that is unsafe or impossible,
 * which is acceptable because the next step is safe without it. See docs/adr/0005-a-new-api-server-is-required.md.
 */
export async function withdrawFromService(actor: Actor, machine: ListedMachine): Promise<Withdrawal | undefined> {
  const { session, observed } = actor;
  const { clock } = actor.ports;
  const others = observed.machines.filter(({ name, role }) => role === 'controlplane' && name !== machine.name);
  if (others.length === 0 || !(await hasReconciler(actor, machine).catch(() => false))) return undefined;
  const addresses = [machine.address, ...(machine.otherAddresses ?? [])];
  // Resolves to false after a removal, or after a failure such as a conflict with an API server's own update.
  const wasOut = (): Promise<boolean> =>
    session.anyKube(others, (client) => removeEndpoint(client, addresses)).catch(() => false);
  const until = clock.monotonic() + DEADLINE_MS;
  let isOut = false;
  for (let tries = 0; !isOut && tries < MOST_TRIES && clock.monotonic() < until; tries += 1) {
    isOut = await wasOut();
    if (!isOut) await clock.sleep(DELIVERY_MS);
  }
  return {
    async keepUntil(isOver) {
      const end = clock.monotonic() + KEEP_MS;
      do {
        await clock.sleep(KEEP_POLL_MS);
        const hasEnded = await isOver().catch(() => undefined);
        if (hasEnded === undefined) return false;
        // Only Ichor removes the address, so it was out for all the time between two checks that did not find it.
        const wasOutBefore = isOut;
        isOut = await wasOut();
        if (hasEnded) return wasOutBefore && isOut;
      } while (clock.monotonic() < end);
      return false;
    },
  };
}

/** Whether the API server uses the default endpoint reconciler. Another one might never restore a removed address. */
async function hasReconciler({ session }: Actor, machine: ListedMachine): Promise<boolean> {
  const active = await session.talos(machine, (client) => client.configuration('active', { deadlineMs: DEADLINE_MS }));
  const type = readExtraArgs(active.config.expose()).apiServer.get('endpoint-reconciler-type')?.at(-1);
  return type === undefined || type === 'lease';
}

/**
 * Removes these addresses from the `kubernetes` EndpointSlice, unless that would leave it empty. Returns whether they
 * were absent already.
 */
async function removeEndpoint(client: KubeClient, addresses: readonly string[]): Promise<boolean> {
  const call = { path: SERVICE_SLICE_PATH, doing: 'update the kubernetes Service', deadlineMs: DEADLINE_MS };
  const { metadata, endpoints } = await client.request<EndpointSlice>({ ...call, method: 'GET' });
  const rest = endpoints?.filter((each) => !each.addresses.some((address) => addresses.includes(address))) ?? [];
  if (rest.length === 0) return false;
  if (rest.length === endpoints?.length) return true;
  const body = { metadata: { resourceVersion: metadata.resourceVersion }, endpoints: rest };
  await client.request({ ...call, method: 'PATCH', body, contentType: 'application/merge-patch+json' });
  return false;
}
