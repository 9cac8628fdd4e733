import { CLUSTER_NAME, newBundle, placementsOf } from '../../internal/lab/blueprint.ts';
import { type Lab, startLab } from '../../internal/lab/index.ts';
import type { BundleDocument } from '../../pkg/bundle/index.ts';
import { KEY_TYPES, type KeyAlgorithm } from '../../pkg/pki/index.ts';

/** A new bundle in which every CA that may have this type of key has one. */
export function aBundleOf(algorithm: KeyAlgorithm, now = Date.now()): Promise<BundleDocument> {
  return newBundle(now, (target) => (target === 'talos' || !KEY_TYPES[algorithm].isTalosOnly ? { algorithm } : {}));
}

/** Starts a lab of Talos 1.15 on a bundle, in this process. */
export function aLabOn(bundle: BundleDocument, directory: string, controlPlanes = 1, workers = 0): Promise<Lab> {
  return startLab({
    ...{ directory, controlPlanes, workers, talosVersion: '1.15.0', bootSeconds: 0.5 },
    blueprint: async (options) => ({ clusterName: CLUSTER_NAME, bundle, placements: placementsOf(bundle, options) }),
  });
}
