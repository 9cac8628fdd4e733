import type { OperationStatus, Reason } from '../../../api/v1alpha1/index.ts';

/** The status text of an operation at one moment. */
export interface StepText extends Pick<OperationStatus, 'reason' | 'message'> {
  readonly isBlocked: boolean;
  /** The node names that the message may mention. */
  readonly nodes: readonly string[];
}

/** Short messages for the waits that every healthy rotation goes through. Details matter only if a wait blocks. */
const EXPECTED: Readonly<Partial<Record<Reason, (node: string) => string>>> = {
  ProvingMachine: (node) => `verifying ${node}`,
  ApiServerNotReady: (node) => `waiting for kube-apiserver on ${node}`,
  ControlPlanePodNotReady: (node) => `waiting for the control plane pods on ${node}`,
  EtcdNotWhole: (node) => `waiting for etcd on ${node}`,
  EtcdPkiNotLoaded: (node) => `waiting for etcd on ${node}`,
  NodeNotReady: (node) => `waiting for ${node} to be Ready`,
  MachineUnknown: (node) => `waiting for the Talos API on ${node}`,
  MachineUntrusted: (node) => `waiting for the Talos API on ${node}`,
  RebootingEtcd: (node) => `rebooting ${node}`,
};

/** Matches a Talos or Kubernetes client error at the end of a message. Such an error starts with its kind. */
export const CONNECTION_ERROR = /[:;] (unreachable|timeout|interrupted|untrusted-\w+|unauthorized|server-error): .*/s;

/**
 * Shortens a status message by removing connection errors and container IDs, which are normal during a wait. The
 * message of a blocked operation is returned unchanged.
 */
export function briefly({ reason, message, nodes, isBlocked }: StepText): string {
  if (isBlocked) return message;
  if (reason === 'KubernetesUnknown') return 'waiting for the Kubernetes API';
  if (reason === 'MachineListIncomplete') return 'waiting for a complete list of nodes';
  const node = message.split(/[\s:;,()']+/).find((word) => nodes.includes(word));
  const describe =
    EXPECTED[reason === 'ProvingMachine' && message.includes('kube-apiserver') ? 'ApiServerNotReady' : reason];
  return node !== undefined && describe !== undefined ? describe(node) : message.replace(CONNECTION_ERROR, '');
}

/** A history in which each expected wait is one short entry. The stored status keeps the details. */
export function briefHistory(
  history: OperationStatus['history'],
  nodes: readonly { readonly name: string }[],
): OperationStatus['history'] {
  const names = nodes.map(({ name }) => name);
  return history
    .map((entry) => ({ ...entry, message: briefly({ ...entry, nodes: names, isBlocked: false }) }))
    .filter(({ stage, message }, index, all) => stage !== all[index - 1]?.stage || message !== all[index - 1]?.message);
}
