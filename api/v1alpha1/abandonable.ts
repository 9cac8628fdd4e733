import type { OperationStage } from './stages.ts';
import type { CaTarget } from './targets.ts';

/** Whether a rotation can still be aborted, and the reason. */
export interface Abandonable {
  readonly abandonable: boolean;
  readonly why: string;
}

/**
 * Whether deleting a CA rotation in this stage aborts it (true), or the deletion waits until the rotation is done
 * (false). An abort is always possible up to the hand-off. In Issuing it is possible only if neither the Kubernetes CA
 * nor the etcd CA is a target: by then pods have received only the new Kubernetes CA, and an etcd member that rolled
 * back would not trust its peers' new certificates.
 */
export function rotationAbandonable(stage: OperationStage, targets: readonly CaTarget[]): Abandonable {
  switch (stage) {
    case 'Pending':
    case 'Accepting':
    case 'AwaitingCredentials':
      return { abandonable: true, why: 'the old CAs still issue all certificates' };
    case 'Issuing': {
      const binding = targets.filter((target) => target === 'kubernetes' || target === 'etcd');
      return binding.length === 0
        ? { abandonable: true, why: 'every node still trusts the old CAs' }
        : {
            abandonable: false,
            why: `certificates of the new ${binding.join(' and ')} CA are already in use`,
          };
    }
    case 'Rewriting':
      return { abandonable: false, why: 'stored objects already depend on the new key' };
    case 'Dropping':
    case 'Finalizing':
      return { abandonable: false, why: 'nodes no longer trust the old CAs' };
    case 'Done':
      return { abandonable: false, why: 'the rotation is complete' };
  }
}
