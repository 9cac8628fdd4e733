import { sourceName, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { BundleError, secretsFingerprint } from '../../../pkg/bundle/index.ts';
import { targetsFromSource } from '../../operations/source/targets.ts';
import { StoreError } from '../../store/index.ts';
import type { KubernetesStore } from '../../store/kubernetes/index.ts';
import { readSourceBundle, saveSourceBundle } from '../../store/source-bundle.ts';
import type { Obstacle } from './order.ts';

/** What the status of an operation gets as it starts, or why it cannot start. */
type Resolved = Pick<TalosOperation['status'], 'source'> & { readonly obstacle?: Obstacle };

/** Copies the source bundle of a pending operation into the store, and finds its targets. Nothing reads the Secret later. */
export async function resolveSource(store: KubernetesStore, { spec: { rotation } }: TalosOperation): Promise<Resolved> {
  const to = rotation?.to;
  if (rotation === undefined || to === undefined) return {};
  const refused = (message: string): Resolved => ({ obstacle: { reason: 'SourceRefused', message } });
  try {
    const bundle = await (to.secretRef
      ? store.readSource(to.secretRef)
      : readSourceBundle(store, to.fingerprint ?? ''));
    const fingerprint = secretsFingerprint(bundle);
    if (fingerprint !== (to.fingerprint ?? fingerprint))
      return refused(
        `${sourceName(to)} has changed since the plan, and no longer matches spec.rotation.to.fingerprint`,
      );
    const targets = targetsFromSource(await store.readState(), bundle, rotation);
    if (targets.length === 0) return refused(`the cluster's bundle already has these secrets of ${sourceName(to)}`);
    await saveSourceBundle(store, bundle);
    return { source: { fingerprint, targets } };
  } catch (error) {
    const isInput = error instanceof StoreError && (error.kind === 'missing' || error.kind === 'malformed');
    if (isInput || error instanceof BundleError) return refused(error.message);
    throw error;
  }
}
