import { CLAUSES } from './clauses.ts';
import { CLIENT_REASONS } from './clients.ts';
import { CONTROLLER_REASONS } from './controller-reasons.ts';
import { KEY_REASONS } from './key-reasons.ts';
import { LEAK_REASONS } from './leaked-secrets.ts';
import { NODE_REASONS } from './nodes.ts';
import { REPAIR_REASONS } from './repair.ts';
import { ROTATION_REASONS } from './rotation.ts';
import { WORKLOAD_REASONS } from './workloads.ts';

/**
 * The reasons for an operation's current state. They form a closed union, so an unknown reason does not compile. Each
 * text is the advice that `ichor operation explain` prints.
 */
export const REASONS = {
  // Reasons from the checks before an operation starts.
  ClusterTransitioning: 'This rotation needs an odd number of control planes. Add or remove one, then start again.',
  AggregatorUnsupported:
    'An earlier release of Ichor could not rotate the aggregator CA before Talos 1.14. This one can: resume the operation.',
  VersionUnsupported: 'The node runs a Talos version that this rotation does not support. Upgrade it first.',
  CertificateRefused: 'A CA failed validation. The message names the CA and the problem.',
  BundleMismatch:
    'secrets.yaml is not the bundle of this cluster. Run ichor cluster status to see whether the store or the nodes are outdated. Do not import the cluster if its nodes got an old config.',
  ConfigurationRefused:
    'The machine config of a node has a problem that would stop the rotation later. Fix the field named in the message. Nothing was changed.',
  ClocksDisagree:
    'The clocks of a node and this host differ, so new certificates would not be valid yet on one of them. Compare them with talosctl -n NODE time, fix the wrong one and start again.',
  RecordLost:
    'The rotation record is missing or was modified. Restore the original. If it is lost, import the cluster from its nodes into a new directory, and follow the advice of that command.',
  ForeignOperation: 'Another operation is in progress on this cluster. Wait for it to finish, or abort it.',
  ClusterNotFound:
    'spec.clusterRef names no usable TalosCluster in this namespace. Register the cluster, or delete the operation.',
  BundleUnavailable:
    'The bundle Secret is missing or invalid. Restore it, including the rotation record if there was one. Ichor changes no node until then.',
  InvalidSpec: 'The controller does not accept this operation. Fix the field that the message names.',
  NameReused:
    'An operation with this name has already completed on this cluster, so this one does not run. Delete it. To rotate again, use another name.',
  // Failures to read the nodes or Kubernetes.
  MachineUnknown: `If no node answers, check the route, VPN or proxy between Ichor and the cluster. Otherwise check that the node is running and that TCP port 50000 is open to this host or to a control plane. If the node has another address, ${CLAUSES.anyAddress.cli}. To continue without a worker, ${CLAUSES.withoutWorker.cli}; if it misses the rotation, it may need a reset to rejoin.`,
  MachineUntrusted:
    'The node rejects the client certificate, or serves a certificate from an unknown CA. Compare the fingerprints with ichor cluster status.',
  MachineInMaintenance:
    'The node is in maintenance mode. Give it a config, or remove it. During a rotation, prepare that config with ichor operation join-config; otherwise generate it from the current bundle.',
  MachineListIncomplete:
    'If no API server answers, check the route, VPN or proxy between Ichor and the cluster, and then the control planes. If Kubernetes, etcd and discovery list different nodes, wait, or remove the nodes that no longer exist. Ichor cannot rotate a machine without a Node, such as a worker without Kubernetes or with skipNodeRegistration. An excluded one keeps the old secrets. After a new Talos CA or token it loses its Talos API, and must be reset at its console.',
  KubernetesUnknown:
    'No Kubernetes API server is reachable. Check the route, VPN or proxy between Ichor and the cluster, and then the control planes. The rotation continues when one responds.',
  // Reasons from the health checks before a node is changed.
  EtcdNotWhole:
    'etcd is unhealthy, and Ichor restarts nothing until it has recovered. Check it with talosctl -n NODE service etcd and talosctl -n NODE logs etcd. A member is also unhealthy while most members are down.',
  EtcdAlarm: 'etcd raised an alarm. Free up space or fix the member, then run talosctl -n NODE etcd alarm disarm.',
  EtcdPkiNotLoaded:
    'The node has not loaded the etcd certificates for this stage. Check its log with talosctl -n NODE dmesg.',
  ApiServerNotReady:
    'kube-apiserver is not ready on a control plane. Find its container with talosctl -n NODE containers -k, and read its log with talosctl -n NODE logs -k ID.',
  NodeNotReady:
    'A Node is not Ready. Check it with kubectl describe node. If it is Ready there, compare its clock with the clock of this host.',
  ControlPlaneCordoned:
    'Someone else cordoned a control plane, so Ichor will not reboot another one, or evict pods that only this node can run. Uncordon it when that maintenance is done.',
  UpgradeInProgress:
    'Another controller is upgrading the cluster, and Ichor changes no node until it has finished. If that upgrade is stuck, suspend the controller and delete the Job that the message names. Resume the controller after the operation.',
  ControlPlanePodNotReady: 'A control plane pod is not ready. Check it with kubectl -n kube-system get pods.',
  ForeignConfiguration:
    'A machine config was changed outside this operation. First check that this store is the current copy, because the value on the node may be the newer one. If the store is current, undo the change or finish it on every node. For a staged or trial config, apply the config that you want to keep.',
  NotQuiescent: 'A request has had no reply. Ichor waits until it is answered or can no longer take effect.',
  // Reasons that report an operation's progress.
  Starting: 'Ichor is running preflight checks.',
  RecordWritten: 'The new CAs or keys are stored. No node has been changed yet.',
  ApplyingConfiguration: 'Ichor is applying the config for this stage to a node.',
  ProvingMachine:
    'Ichor is verifying that a node uses its new config. If this persists, check the component named in the message, and read talosctl -n NODE logs controller-runtime.',
  StageProved: 'This stage is verified on every node.',
  RollingControlPlanes: 'Control planes are rebooted one at a time, with a health check before each.',
  CordoningControlPlane: 'A control plane is being prepared for its reboot.',
  DrainingControlPlane:
    'A node is being drained, or its reboot waits for a workload. The message names the workload and what holds it. If Ichor has stopped retrying the drain, fix the cause and run ichor operation resume.',
  EvacuatingStorage:
    'The evacuation hook is moving storage off a control plane before its reboot. If this persists, check your storage system.',
  ReadmittingStorage:
    'The evacuation hook is moving storage back to a control plane. If this persists, check your storage system.',
  EvacuationHookRefused:
    'The evacuation hook failed. Fix the cause, and Ichor retries it. To replace it, run ichor operation resume --evacuation-hook PROGRAM. Use /usr/bin/true to skip it.',
  RebootingEtcd:
    'A control plane is rebooting so that etcd loads the new certificates. Ichor then waits for the cluster to be healthy. If this persists, fix the problem named in the message.',
  RebootOverdue:
    'The control plane did not come back within twenty minutes. Check its console, or reboot it yourself if it never went down. Ichor changes no other node meanwhile.',
  SettlingAggregator:
    'Ichor is giving extension API servers time to load the new aggregator CA. If the CA is never published, check the kube-apiserver logs.',
  AwaitingCredentials:
    'Complete the hand-off to the new talosconfig and kubeconfig with ichor cluster credentials --acknowledge.',
  PublishingRootCA:
    'Some namespaces still have the old kube-root-ca.crt. If this persists, check kube-controller-manager.',
  RenewingTalosAccess:
    'Secrets of talos.dev ServiceAccounts still hold a certificate of the old Talos CA. Talos normally renews them. If it does not, delete the Secret named in the message and Talos recreates it.',
  RestartingWorkloads:
    'Workloads that started with the old CA are being restarted, a few at a time. If one is blocked, fix the cause that the message names. To continue without it, run ichor operation resume --skip-workload NAMESPACE/NAME.',
  ReplacingBundle: 'Ichor is atomically replacing the bundle.',
  ResettingAuthentication:
    'Ichor deletes extension-apiserver-authentication to remove the old CAs from it. If it is not recreated, check the kube-apiserver logs.',
  ProvingRefusal:
    'Ichor checks that every service rejects the old credentials. Check the service in the message, or open its port to this host. To skip an unreachable port, run: ichor operation resume --unreachable-endpoints report.',
  OldCredentialAccepted: 'An endpoint still accepts a certificate of the old CA. The message names it.',
  PausedByUser: 'The operation is paused. Resume it with ichor operation resume.',
  PastPointOfNoReturn: 'It is too late to roll back. The operation will be deleted after it completes.',
  Abandoning: 'The rotation is being aborted. The cluster keeps its old CAs and keys.',
  Reverting: 'Ichor is rolling back the nodes, one at a time.',
  CallFailed: 'A request failed and will be retried. The message has the cause.',
  Completed: 'The operation is complete. Restart any workloads that the message names.',
  ...CONTROLLER_REASONS,
  ...KEY_REASONS,
  ...ROTATION_REASONS,
  ...LEAK_REASONS,
  ...REPAIR_REASONS,
  ...NODE_REASONS,
  ...CLIENT_REASONS,
  ...WORKLOAD_REASONS,
} as const satisfies Record<string, string>;

/** A reason code of an operation. */
export type Reason = keyof typeof REASONS;

/** What a person can do when an operation gives this reason. */
export function adviceFor(reason: Reason): string {
  return Object.hasOwn(REASONS, reason) ? REASONS[reason] : 'This release does not know that reason. Upgrade Ichor.';
}
