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
  readonly answers: WeakMap<TalosCluster, Map<string, LiveFacts>>;
  /** For each cluster by name, the version of its bundle that was last compared with the management cluster. */
  readonly compared: Map<string, { readonly version: string; readonly isOwn: boolean }>;
  /** For each cluster by name, why its last export failed. */
  readonly exportFailures: Map<string, string>;
  /** For each cluster, the age recipients and the operation UIDs at the last check that found its export up to date. */
  readonly exported: WeakMap<TalosCluster, string>;
}
