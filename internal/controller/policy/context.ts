import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { OperationResource, RotationPolicy, TalosCluster } from '../../../api/v1alpha1/resources/index.ts';
import type { ControllerContext } from '../context.ts';
import type { Informer } from '../informer.ts';
import type { LiveFacts } from './live.ts';

/** The maps are keyed by objects in the informers' caches, so an entry lasts until its object changes. */
export interface PolicyContext extends ControllerContext {
  readonly policies: Informer<RotationPolicy>;
  readonly parsed: WeakMap<OperationResource, TalosOperation[]>;
  readonly answers: WeakMap<TalosCluster, { readonly topic: string; readonly facts: LiveFacts }>;
  /** The recipients and operations for which a cluster's export was found to be current. */
  readonly exported: WeakMap<TalosCluster, string>;
}
