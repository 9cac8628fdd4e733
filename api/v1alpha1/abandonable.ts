import type { OperationStage } from './stages.ts';
import type { CaTarget } from './targets.ts';

/** Why a rotation may still be abandoned, or why it may not. */
export interface Abandonable {
  readonly abandonable: boolean;
  readonly why: string;
}

/**
 * Whether deleting a CA rotation in this stage abandons it (true) or is held
 * until it is done (false). An abort is always possible up to the hand-off, and
 * in Issuing only while neither the Kubernetes nor the etcd CA is a target,
 * because pods have been given the new Kubernetes CA alone by then, and a member
 * of etcd that went back would not trust its neighbours' new leaves.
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
