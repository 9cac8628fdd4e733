import { toTime } from '../../../pkg/kube/index.ts';
import type { World } from '../world.ts';
import { AGE_COLUMN, NAME_COLUMN } from './columns.ts';
import { listOf } from './fields.ts';
import { stored } from './stored.ts';

/** How often each API server rewrites the EndpointSlice of the `kubernetes` Service. */
const RECONCILE_MS = 10_000;

/** The addresses that a client's last edit left in the EndpointSlice, and when an API server reverts that edit. */
const edits = new WeakMap<World['kubernetes'], { readonly kept: readonly unknown[]; readonly until: number }>();

function isEditedOut({ kubernetes, clock }: World, address: string): boolean {
  const edit = edits.get(kubernetes);
  return edit !== undefined && clock.monotonic() < edit.until && !edit.kept.includes(address);
}

/** The endpoints of the `kubernetes` Service: the API servers that are ready. */
export const ENDPOINT_SLICES = stored({
  group: 'discovery.k8s.io',
  version: 'v1',
  plural: 'endpointslices',
  singular: 'endpointslice',
  kind: 'EndpointSlice',
  namespaced: true,
  shortNames: [],
  columns: [NAME_COLUMN, AGE_COLUMN],
  updateOwn(world, after) {
    const period = (RECONCILE_MS * world.timing.pace) / world.planes().length;
    const kept = listOf(after, 'endpoints').flatMap(({ addresses }) => addresses);
    edits.set(world.kubernetes, { kept, until: (Math.floor(world.clock.monotonic() / period) + 1) * period });
    return undefined;
  },
  own(world) {
    const ready = world
      .planes()
      .filter(({ isUp, podsReady }) => isUp && podsReady['kube-apiserver'] === true)
      .filter(({ address }) => !isEditedOut(world, address));
    const creationTimestamp = toTime(world.planes()[0]?.node?.createdAt ?? 0);
    const metadata = {
      name: 'kubernetes',
      namespace: 'default',
      uid: 'endpointslice-kubernetes',
      resourceVersion: '1',
      creationTimestamp,
    };
    return [{ metadata, addressType: 'IPv4', endpoints: ready.map(({ address }) => ({ addresses: [address] })) }];
  },
});
