/** The reasons in the conditions of a TalosCluster or TalosMachine, each with what it means and what to do. */
export const RESOURCE_REASONS = {
  Healthy: 'The Talos API answers and Kubernetes reports Ready.',
  NeedsAttention: 'The cluster has a finding. See `status.findings` and `status.next`.',
  CheckingWorkloads:
    'A rotation has completed, and it is too early to tell whether its workloads work. No action is needed.',
  UnverifiedWorkloads:
    'A rotation left a workload to you, and it is not known to work. Restart it, or dismiss it as the message says.',
  WorkloadFailing: 'A workload fails after a rotation. `ichor cluster status` gives its step.',
  NoFailingWorkload: 'No workload is known to fail after a rotation.',
  StatusStale: 'No controller replica has read the cluster recently. Check that one is ready, and read its log.',
  BundleUnavailable: 'The bundle Secret is missing or invalid, and has no recovery copy. Fix what the message names.',
  BundleShared: 'An older TalosCluster uses the same bundle Secret. Delete this one, or give it a Secret of its own.',
  RotationInterrupted:
    'A rotation record remains, but its operation is gone. Create an operation of the same type to finish the rotation.',
  Unreachable:
    'The Talos or Kubernetes API does not answer or is not trusted. Check the addresses, the network and the bundle.',
  MachinesNotReady:
    'At least one node is not ready, has drifted from the bundle or needs a reboot. The message says which. See `kubectl get talosmachines`.',
  ControlPlaneUnhealthy: "A control plane's etcd member or API server is unhealthy. See `ichor cluster status`.",
  NodeNotReady: 'Kubernetes reports the Node as not Ready. See `kubectl describe node`.',
  CARotationInProgress: 'A CA rotation is running. Follow its TalosOperation.',
  KeyRotationInProgress: 'A key rotation is running. Follow its TalosOperation.',
  RepairInProgress: 'A drift repair is running. Follow its TalosOperation.',
  RotationInProgress: 'A rotation of several secrets is running. Follow its TalosOperation.',
  RebootRequired:
    'etcd on this node may still trust an aborted or retired CA. Run `ichor config apply`, which reboots these nodes one at a time.',
  InSync: 'Every node uses the secrets in the bundle.',
  ConfigurationDrift: "A node's secrets differ from the bundle. See `ichor cluster status`.",
  LeakedSecretInUse:
    'A node uses or trusts a secret that has leaked, or a leak response is refused. `ichor cluster status` names the next step.',
  NoLeakedSecret: 'No node holds a secret that a `compromised` rotation has listed.',
  Valid: 'No CA expires within 90 days.',
  ExpiresSoon: 'A CA expires within 90 days. Rotate it.',
  Expired: 'A CA has expired, and the certificates that it signed are refused.',
  BackupCurrent: 'The bundle is the one that was registered or last exported.',
  BundleChanged: 'A rotation changed the bundle. Run `ichor cluster bundle-export` and replace your backup.',
  SecretCurrent: 'The bundle Secret, and the initial Secret if there is one, hold the keys that Ichor uses.',
  SecretReverted:
    'The bundle Secret was reverted, edited or deleted, so Ichor works from the recovery Secret. The message says whether to export the bundle and update whatever syncs the Secret.',
  InitialBundleOutdated:
    'The Secret in `initialBundleSecretRef` holds other keys than Ichor uses. If the nodes confirm the keys in use, export the bundle and update its source. Otherwise it may be the newer one.',
  ReEncrypting: 'An operation is changing the encryption key. Follow its TalosOperation.',
  ReEncrypted: 'A rotation verified that every object in etcd uses the key that the control planes encrypt with.',
  SingleKey: 'The control planes have only one encryption key for Secrets.',
  NotVerified:
    'The control planes have several encryption keys, and no rotation has verified which are in use. Rotate the key.',
  NotEncrypted: 'Secrets are stored unencrypted. A key rotation encrypts them.',
} as const;

export type ResourceReason = keyof typeof RESOURCE_REASONS;
