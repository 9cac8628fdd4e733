import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { OperationResource, RotationPolicy, TalosCluster } from '../../../api/v1alpha1/resources/index.ts';
import type { ControllerContext } from '../context.ts';
import type { Informer } from '../informer.ts';
import type { LiveFacts } from './live.ts';

/**
 * The context of the policy reconciler, with its caches. They are keyed by the informers' objects, so an entry lasts
 * until its object changes.
 */
export interface PolicyContext extends ControllerContext {
  readonly policies: Informer<RotationPolicy>;
  readonly parsed: WeakMap<OperationResource, TalosOperation[]>;
  readonly answers: WeakMap<TalosCluster, { readonly topic: string; readonly facts: LiveFacts }>;
  /** For each cluster, the age recipients and the operation UIDs at the last check that found its export up to date. */
  readonly exported: WeakMap<TalosCluster, string>;
}
