import type { JoinTarget } from '../../../api/v1alpha1/index.ts';
import type { KnownMachine } from '../context.ts';
import type { NodeJoin } from './observation.ts';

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
  /** Why it cannot be changed on this node. */
  unsupported?(node: KnownMachine, join: NodeJoin): string | undefined;
}

/** Every join secret. */
export const JOIN_DESCRIPTORS: Readonly<Record<JoinTarget, JoinDescriptor>> = {
  'talos-token': {
    title: 'Talos join token',
    user: 'trustd',
    restartsKubernetes: false,
    pairsWithTrustd: true,
    hasSecret: false,
    unsupported: ({ talos: { value } }) =>
      Number(/^1\.(\d+)/.exec(value.version)?.[1]) < 14
        ? `it runs Talos ${value.version}, which changes machine.token only with a reboot`
        : undefined,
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
    unsupported: (_node, { usesKubeSpan }) =>
      usesKubeSpan ? 'it uses KubeSpan, and a new identity would partition the mesh' : undefined,
  },
};
