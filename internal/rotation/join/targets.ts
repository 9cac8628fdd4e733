import type { JoinTarget, Target } from '../../../api/v1alpha1/index.ts';
import { talosHas } from '../../../pkg/machineconfig/index.ts';
import type { KnownMachine } from '../context.ts';
import type { NodeJoin } from './observation.ts';

/** How a new value reaches the nodes: in the rollout's apply, staged for a reboot, or in a trial on all nodes at once. */
export type Delivery = 'apply' | 'reboot' | 'mesh';

/** What differs between the join secrets. */
export interface JoinDescriptor {
  readonly title: string;
  /** The process that uses it. */
  readonly user: string;
  /** Whether Talos restarts the kubelet for it, and on control planes the static pods. */
  readonly restartsKubernetes: boolean;
  /** Whether a worker needs a control plane with the same value to get its Talos API certificate. */
  readonly pairsWithTrustd: boolean;
  /** Whether it has a Secret in kube-system, which Talos creates and never deletes. */
  readonly hasSecret: boolean;
  /** How the secret reaches a node on which an ordinary apply cannot change it: by a reboot or by a trial. */
  readonly delivery?: {
    readonly by: Delivery;
    isNeeded(node: KnownMachine, join: Pick<NodeJoin, 'usesKubeSpan'>): boolean;
  };
}

/** Every join secret. */
export const JOIN_DESCRIPTORS: Readonly<Record<JoinTarget, JoinDescriptor>> = {
  'talos-token': {
    title: 'Talos join token',
    user: 'trustd',
    restartsKubernetes: false,
    pairsWithTrustd: true,
    hasSecret: false,
    delivery: { by: 'reboot', isNeeded: ({ talos }) => talosHas(talos.value.version, 'rebootMode') },
  },
  'bootstrap-token': {
    title: 'Kubernetes bootstrap token',
    user: 'the kubelet',
    restartsKubernetes: true,
    pairsWithTrustd: false,
    hasSecret: true,
  },
  'cluster-identity': {
    title: 'cluster identity',
    user: 'discovery',
    restartsKubernetes: false,
    pairsWithTrustd: false,
    hasSecret: false,
    delivery: { by: 'mesh', isNeeded: (_node, { usesKubeSpan }) => usesKubeSpan },
  },
};

/** How a secret reaches this node, unless an ordinary apply changes it. */
export function deliveryTo(
  target: JoinTarget,
  node: KnownMachine,
  join: Pick<NodeJoin, 'usesKubeSpan'>,
): Delivery | undefined {
  const { delivery } = JOIN_DESCRIPTORS[target];
  return delivery?.isNeeded(node, join) ? delivery.by : undefined;
}

/** Whether these targets replace the token with which workers get their Talos API certificate. */
export function changesTrustdToken(targets: readonly Target[]): boolean {
  return targets.includes('talos-token');
}

/** Whether discovery runs with the cluster identity of the node's config. */
export function hasLoadedIdentity({ config, loaded }: Pick<NodeJoin, 'config' | 'loaded'>): boolean {
  return loaded['cluster-identity'] === config['cluster-identity'];
}
