import type { Access } from '../access.ts';
import { type CaHome, readCaHome } from '../ca-home.ts';
import type { CaChange, TargetRenderer } from '../model.ts';
import { clusterOf, roleOf } from '../role.ts';
import { legacyShape } from '../shapes/legacy.ts';
import { typedShape } from '../shapes/typed.ts';
import { documentOf } from '../yaml/parse.ts';
import { caTarget } from './ca.ts';
import { bundleTarget } from './ca-bundle.ts';

const inDocument = caTarget({ homeOf: aggregatorHome });
const inField = bundleTarget('cluster.aggregatorCA', (access) => aggregatorHome(access)?.issuing);

/**
 * The aggregator (front-proxy) CA stays where it is: in `KubeAggregatorCAConfig`, which has an accepted list, or as a
 * bundle in `cluster.aggregatorCA`.
 */
export const kubernetesAggregator: TargetRenderer<CaChange> = {
  stand: (access, change) => rendererFor(access).stand(access, change),
  render: (access, change, request) => rendererFor(access).render(access, change, request),
  drift: (access, change, stage) => rendererFor(access).drift(access, change, stage),
};

function rendererFor(access: Access): TargetRenderer<CaChange> {
  return aggregatorHome(access)?.shape === 'typed' ? inDocument : inField;
}

/** Where the aggregator CA lives; undefined on workers. */
export function aggregatorHome(access: Access): CaHome | undefined {
  return access.once('kubernetes-aggregator', () => readHome(access));
}

function readHome(access: Access): CaHome | undefined {
  if (roleOf(access) === 'worker') return undefined;
  const document = documentOf(access.config, 'KubeAggregatorCAConfig');
  if (document !== undefined) {
    return readCaHome(access, {
      shape: typedShape,
      map: document.map,
      path: 'KubeAggregatorCAConfig',
      issuingKey: 'issuingCA',
      acceptedKey: 'acceptedCAs',
    });
  }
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
