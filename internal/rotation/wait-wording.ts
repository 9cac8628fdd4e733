import type { Reason } from '../../api/v1alpha1/index.ts';
import type { Blocker } from './decision.ts';
import type { Observation } from './observation.ts';

/** What a wait is for, by its reason. The message of such a wait is a finding, which often quotes an error. */
const AWAITED: Readonly<Partial<Record<Reason, (node: string) => string>>> = {
  ApiServerNotReady: (node) => `kube-apiserver on ${node}`,
  CallFailed: () => 'the next attempt of a request',
  ControlPlanePodNotReady: () => 'the control plane pods',
  DrainingControlPlane: () => 'workloads to be ready',
  EtcdNotWhole: (node) => `etcd on ${node}`,
  EtcdPkiNotLoaded: (node) => `etcd on ${node}`,
  KubeletCertificatePending: (node) => `a new serving certificate for the kubelet on ${node}`,
  KubernetesUnknown: () => 'the Kubernetes API',
  MachineListIncomplete: () => 'a complete list of nodes',
  MachineUnknown: (node) => `the Talos API on ${node}`,
  MachineUntrusted: (node) => `the Talos API on ${node}`,
  MeshDown: () => 'the KubeSpan tunnels',
  NodeNotReady: (node) => `${node} to be Ready`,
  NotQuiescent: (node) => `the last request to ${node} to end`,
  ProvingMachine: (node) => `${node} to load its new config`,
  ProvingRefusal: () => 'every endpoint to reject the old credentials',
  PublishingRootCA: () => 'kube-root-ca.crt to be updated in every namespace',
  PublishingRootCABundle: () => 'kube-root-ca.crt to hold the right CAs in every namespace',
  RemovingRootCABundle: () => 'kube-root-ca.crt to be restored',
  RenewingTalosAccess: () => 'Talos to renew the Secrets of talos.dev ServiceAccounts',
  ResettingAuthentication: () => 'the API servers to recreate extension-apiserver-authentication',
  RollingControlPlanes: (node) => `etcd and kube-apiserver on ${node} to restart`,
  SettlingAggregator: () => 'the API servers to publish the new aggregator CA',
  TimeServerUnreachable: (node) => `a time server to answer ${node}`,
  VirtualIpLost: () => 'a control plane to take the virtual IP',
};

/** Says what Ichor awaits because of this blocker, without anything that it found. */
export function awaitedText(
  { reason, subject, machines, awaits }: Omit<Blocker, 'message'>,
  seen?: Observation,
): string {
  // Unless a stray Node explains it, the list is incomplete because no API server answers.
  if (reason === 'MachineListIncomplete' && seen?.machinesIncomplete !== undefined && !seen.strayNodes?.length) {
    const planes = seen.machines.filter(({ role }) => role === 'controlplane').map(({ name }) => name);
    return (
      awaits ??
      awaitedText({ reason: planes.length === 1 ? 'ApiServerNotReady' : 'KubernetesUnknown', machines: planes })
    );
  }
  const node = subject?.node ?? machines?.[0];
  const describe = AWAITED[subject?.component === 'kube-apiserver' ? 'ApiServerNotReady' : reason];
  return awaits ?? `waiting for ${describe?.(node ?? 'every node') ?? node ?? 'the cluster'}`;
}
