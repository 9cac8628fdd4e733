import { toTime } from '../../../pkg/kube/index.ts';
import { AGE_COLUMN, NAME_COLUMN } from './columns.ts';
import { stored } from './stored.ts';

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
  own(world) {
    const ready = world.planes().filter(({ isUp, podsReady }) => isUp && podsReady['kube-apiserver'] === true);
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
