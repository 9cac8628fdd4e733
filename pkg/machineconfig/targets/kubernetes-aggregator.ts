import type { Access } from '../access.ts';
import { type CaHome, readCaHome } from '../ca-home.ts';
import { clusterOf, roleOf } from '../role.ts';
import { legacyShape } from '../shapes/legacy.ts';
import { readDocumentHome, targetInEitherShape } from './either-shape.ts';

/**
 * Renders the aggregator (front-proxy) CA in place: in `KubeAggregatorCAConfig`, or as a bundle in
 * `cluster.aggregatorCA`.
 */
export const kubernetesAggregator = targetInEitherShape('cluster.aggregatorCA', aggregatorHome);

/** Finds the fields of the aggregator CA; undefined on workers. */
export function aggregatorHome(access: Access): CaHome | undefined {
  return access.once('kubernetes-aggregator', () => readHome(access));
}

function readHome(access: Access): CaHome | undefined {
  if (roleOf(access) === 'worker') return undefined;
  const typed = readDocumentHome(access, 'KubeAggregatorCAConfig');
  if (typed !== undefined) return typed;
  const cluster = clusterOf(access);
  if (cluster === undefined) {
    return { shape: 'legacy', path: 'cluster.aggregatorCA', issuing: undefined, accepted: undefined };
  }
  return readCaHome(access, {
    shape: legacyShape,
    map: cluster,
    path: 'cluster',
    issuingKey: 'aggregatorCA',
    acceptedKey: undefined,
  });
}
