import { controllerOf, type OwnerReference, type WorkloadObject, whyNotRestartable } from '../../../pkg/kube/index.ts';
import { isGivenUp } from '../../../pkg/kube/workloads/empty-dirs.ts';
import { flagsOf } from '../../../pkg/kube/workloads/pod-traits.ts';

/** What a Deployment, StatefulSet or DaemonSet adds to the traits of its pods. */
export interface Declared {
  /** Its own, and those of its template. */
  readonly flags: readonly string[];
  readonly isGivenUp: boolean;
  readonly replicas: number | undefined;
  readonly isOnDelete: boolean;
  readonly manager: OwnerReference | undefined;
  readonly obstacle: string | undefined;
}

export function declaredBy(object: WorkloadObject): Declared {
  const { metadata, spec } = object;
  const both = [metadata, spec.template.metadata];
  return {
    flags: both.flatMap((each) => flagsOf(each)),
    isGivenUp: both.some((each) => isGivenUp(each)),
    replicas: spec.replicas,
    isOnDelete: spec.updateStrategy?.type === 'OnDelete',
    manager: controllerOf(object),
    obstacle: whyNotRestartable(object),
  };
}
