import type { Access } from '../access.ts';
import { type CaHome, readCaHome } from '../ca-home.ts';
import { clusterOf, roleOf } from '../role.ts';
import { legacyShape } from '../shapes/legacy.ts';
import { readDocumentHome, targetInEitherShape } from './either-shape.ts';

const FIELD = 'cluster.etcd.ca';

/** Renders the etcd CA in place: in `EtcdCAConfig` from Talos 1.15, or as a bundle in `cluster.etcd.ca`. */
export const etcd = targetInEitherShape(FIELD, etcdHome);

/** Finds the fields of the etcd CA; undefined on workers. */
export function etcdHome(access: Access): CaHome | undefined {
  return access.once('etcd', () => readHome(access));
}

function readHome(access: Access): CaHome | undefined {
  if (roleOf(access) === 'worker') return undefined;
  const typed = readDocumentHome(access, 'EtcdCAConfig');
  if (typed !== undefined) return typed;
  const cluster = clusterOf(access);
  const map = cluster && access.fields.map(cluster, 'etcd', 'cluster.etcd');
  if (map === undefined) return { shape: 'legacy', path: FIELD, issuing: undefined, accepted: undefined };
  return readCaHome(access, {
    shape: legacyShape,
    map,
    path: 'cluster.etcd',
    issuingKey: 'ca',
    acceptedKey: undefined,
  });
}
