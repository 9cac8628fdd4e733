import { sourceName, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { asStarted } from '../../../api/v1alpha1/resources/operation-conversion.ts';
import { BundleError, type SecretsBundle, secretsFingerprint } from '../../../pkg/bundle/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import { policyForKey } from '../../operations/policy/leak.ts';
import { targetsFromSource } from '../../operations/source/targets.ts';
import { targetsBesideKey } from '../../rotation/keys/pair.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { StoreError } from '../../store/index.ts';
import type { KubernetesStore } from '../../store/kubernetes/index.ts';
import { readSourceBundle } from '../../store/source-bundle.ts';
import type { Obstacle } from './order.ts';

/** Either the status fields and the source bundle that an operation starts with, or the reason why it cannot start. */
export type Resolved = Pick<TalosOperation['status'], 'source' | 'keyLeftTo'> & {
  readonly bundle?: SecretsBundle;
  readonly obstacle?: Obstacle;
};

/** Finds the secrets that a pending operation replaces, as a plan would. Changes nothing. */
export async function resolveTargets(
  store: KubernetesStore,
  operation: TalosOperation,
  clock: Clock,
): Promise<Resolved> {
  const targets = targetsOfOperation(operation);
  const policy =
    isLeakResponse(operation) && targetsBesideKey(targets) ? await policyForKey(store, targets) : undefined;
  const pair = policy ? { keyLeftTo: policy.name } : {};
  return { ...pair, ...(await resolveSource(store, asStarted(operation, pair), clock)) };
}

async function resolveSource(
  store: KubernetesStore,
  { spec: { rotation } }: TalosOperation,
  clock: Clock,
): Promise<Resolved> {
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
    const targets = await targetsFromSource(store, bundle, rotation, clock.now());
    if (targets.length === 0) return refused(`the cluster's bundle already has these secrets of ${sourceName(to)}`);
    return { source: { fingerprint, targets }, bundle };
  } catch (error) {
    const isInput = error instanceof StoreError && (error.kind === 'missing' || error.kind === 'malformed');
    if (isInput || error instanceof BundleError) return refused(error.message);
    throw error;
  }
}
