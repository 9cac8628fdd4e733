import type { OperationStage } from '../../api/v1alpha1/index.ts';
import { type Decision, type Effect, machinesOf } from './decision.ts';

/** A Kubernetes event that reports what Ichor does, or what blocks it. */
export interface Announcement {
  /** The Node of one machine, or the `kube-system` namespace for an event about the whole cluster. */
  readonly regarding: { readonly kind: 'Node' | 'Namespace'; readonly name: string };
  readonly type: 'Normal' | 'Warning';
  /** The reason code for Ichor's action or block. */
  readonly reason: string;
  /** What was done, in CamelCase: the name of the action, or `Wait`. */
  readonly action: string;
  readonly note: string;
}

const CLUSTER: Announcement['regarding'] = { kind: 'Namespace', name: 'kube-system' };

/**
 * The Kubernetes events for one reconcile, for people who watch the cluster instead of Ichor. They report changes to
 * nodes, each stage, and what blocks the rotation. A wait that ends by itself gets no event.
 *
 * @param stage the operation's stage after the action
 */
export function announcementsOf(decision: Decision, stage: OperationStage): Announcement[] {
  const { reason, message } = decision;
  if (decision.kind === 'blocked' || reason === 'CallFailed') {
    return [{ regarding: CLUSTER, type: 'Warning', reason, action: 'Wait', note: message }];
  }
  if (decision.kind !== 'act') return [];
  const { effect } = decision;
  const action = inCamelCase(effect.kind);
  const about = (regarding: Announcement['regarding'], note: string): Announcement => ({
    ...{ regarding, type: 'Normal', reason, action, note },
  });
  switch (effect.kind) {
    case 'enter-stage':
      return [about(CLUSTER, `the rotation is in ${stage}: ${message}`)];
    case 'complete':
    case 'abandon':
    case 'reset-authentication':
    case 'publish-root-ca-bundle':
    case 'remove-root-ca-bundle':
    case 'restart-workload':
      return [about(CLUSTER, message)];
    default:
      return machinesOf(effect).map((name) => about({ kind: 'Node', name }, message));
  }
}

function inCamelCase(kind: Effect['kind']): string {
  return kind
    .split('-')
    .map((word) => word.charAt(0).toUpperCase() + word.slice(1))
    .join('');
}
