import type { Access } from '../access.ts';
import { type IssuingCa, readCaHome } from '../ca-home.ts';
import { clusterOf, roleOf } from '../role.ts';
import { legacyShape } from '../shapes/legacy.ts';
import { bundleTarget } from './ca-bundle.ts';

/** The etcd CA. It is in the same field in every Talos version. */
export const etcd = bundleTarget('cluster.etcd.ca', etcdCa);

/** The etcd CA of a control plane; its certificates are the bundle, in order. */
export function etcdCa(access: Access): IssuingCa | undefined {
  return access.once('etcd', () => readCa(access));
}

function readCa(access: Access): IssuingCa | undefined {
  const cluster = clusterOf(access);
  if (roleOf(access) === 'worker' || cluster === undefined) return undefined;
  const map = access.fields.map(cluster, 'etcd', 'cluster.etcd');
  if (map === undefined) return undefined;
  return readCaHome(access, { shape: legacyShape, map, path: 'cluster.etcd', issuingKey: 'ca', acceptedKey: undefined })
    .issuing;
}
