import type { Target } from '../../../api/v1alpha1/index.ts';

/** What each target relies on that Ichor cannot check before it changes a node. */
export const ASSUMPTIONS: Readonly<Record<Target, string>> = {
  talos: 'apid and trustd accept two CAs at once',
  kubernetes: 'Talos restarts the kubelet and the static pods, and nothing else',
  etcd: 'Talos restarts etcd only if its resources show that',
  'kubernetes-aggregator': 'Talos restarts the static pods, and nothing else',
  'etcd-encryption': 'kube-apiserver gets the keys under the names and in the order of the config',
  'service-account': 'kube-apiserver accepts every public key in the config',
  'talos-token': 'trustd loads a new token without a reboot',
  'bootstrap-token': 'Talos creates the Secret of a new token',
  'cluster-identity': 'discovery loads a new identity without a reboot, and a trial rolls back',
};

/** The targets that only control planes hold. */
export const ON_CONTROL_PLANES: readonly Target[] = [
  'etcd',
  'kubernetes-aggregator',
  'etcd-encryption',
  'service-account',
];
