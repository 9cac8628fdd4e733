/** The reasons in the conditions of a TalosCluster or TalosMachine, each with what it means and what to do. */
export const RESOURCE_REASONS = {
  Healthy: 'The Talos API answers and Kubernetes reports Ready.',
  BundleUnavailable:
    'The bundle Secret is missing, invalid or was reverted to older keys. Fix or restore what the message names.',
  Unreachable:
    'The Talos or Kubernetes API does not answer or is not trusted. Check the addresses, the network and the bundle.',
  MachinesNotReady: 'At least one node is not ready. See `kubectl get talosmachines`.',
  NodeNotReady: 'Kubernetes reports the Node as not Ready. See `kubectl describe node`.',
  CARotationInProgress: 'A CA rotation is running. Follow its TalosOperation.',
  KeyRotationInProgress: 'A key rotation is running. Follow its TalosOperation.',
  RotationInProgress: 'A rotation of several secrets is running. Follow its TalosOperation.',
  RebootRequired:
    'etcd on this node still trusts the CA of an abandoned rotation. If the cluster is Drifted, run `ichor config apply`. Otherwise reboot these nodes one at a time.',
  InSync: 'Every node uses the CAs in the bundle.',
  ConfigurationDrift: "A node's CAs differ from the bundle. See `ichor cluster status`.",
  Valid: 'No CA expires within 90 days.',
  ExpiresSoon: 'A CA expires within 90 days. Rotate it.',
  Expired: 'A CA has expired, and the certificates that it signed are refused.',
  BackupCurrent: 'The bundle is the one that was registered or last exported.',
  BundleChanged: 'A rotation changed the bundle. Run `ichor cluster bundle-export --to FILE` and replace your backup.',
} as const;

export type ResourceReason = keyof typeof RESOURCE_REASONS;
