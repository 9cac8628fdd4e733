/** The reasons in the status of a RotationPolicy, each with what it means and what to do. */
export const POLICY_REASONS = {
  Scheduled: 'The policy is valid, and rotations start when they are due.',
  InvalidPolicy: 'Fix the field or Secret that the message names. The policy changes nothing until then.',
  NoClusters: "No TalosCluster in the policy's namespace matches `spec.clusters`.",
  Suspended: 'The policy starts and approves nothing. Set `spec.suspend` to false.',
  RotationDue:
    'A rotation is due and waits for its turn. If it is overdue, read the reason in `status.clusters`, and consider wider windows or a higher `spec.rollout.maxParallel`.',
  OutsideWindow: 'A rotation is due and starts when the next maintenance window opens.',
  WaitingForCanary:
    'The canary must rotate and then stay Ready for the soak time, with no workload down or cut off. If this lasts, check the canary.',
  ClusterNotReady: 'The TalosCluster is missing, not Ready or cannot be read. See `kubectl describe taloscluster`.',
  ClusterBusy: 'Another operation is running on the cluster. The policy continues when it ends.',
  PolicyConflict:
    'An older policy lists the same secret for this cluster, so only that policy rotates it, and none does while it is suspended. This policy still rotates its other secrets. Remove the secret or the cluster from one of them.',
  Rotating: 'An operation of this policy is running. Follow its TalosOperation.',
  OperationBlocked:
    'An operation is blocked, paused or past its progress deadline. Run `ichor operation explain` and fix the cause.',
  OperationAborted:
    'An operation was deleted before it completed. The policy retries after an hour; suspend it to prevent that.',
  RolloutStopped:
    'Nothing starts while a cluster is blocked, or a workload fails on the canary. Fix that cluster or remove it from the policy, and the rollout continues.',
  PolicyActionFailed:
    'The controller could not write an operation, a seed bundle or an export. Fix what the message names; it retries.',
  ExportRequired:
    "The policy skips the encryption key of the controller's own cluster, because no export would open later etcd snapshots. Do what the message says.",
  RebootErasesData:
    'The policy skips a rotation that is due, because its reboots would erase a pod or its data. Do what the message says. The other clusters and secrets continue.',
  RoleConflict:
    'Both sides of the pair are Active, or neither is. Check the standby marker on each. If one side is lost for good, delete its report ConfigMap, first where its own policy is and then on this side.',
  KeyCheckMismatch:
    'The sides derive different keys. Make the root Secret, `replicationGroupID` and `dimension` the same on both. If the Active had the wrong ones, also delete the pending seed bundle on both sides. If both sides completed the revision with different keys, delete its seed bundle on the Standby and copy the one from the Active.',
  KeyReplaced:
    'A manual rotation replaced the key from `keySecretRef`. The policy does not put that key back, because it may have leaked. Store a new key in the Secret, or remove `keySecretRef`.',
  KeyLeaked:
    "The pair's key has leaked, and only the Active can issue the revision that replaces it. Check that this side's report reaches the Active and that its policy is not suspended. If the Active is lost, fail over.",
  RootLeaked:
    'The root Secret was stored in a cluster whose secrets leaked. After the rotation of that cluster has completed, put a new random root into the Secret on both sides.',
  StandbyCannotRead:
    "After a failover, the objects that the Active wrote with its current key would be unreadable. Check the Standby's policy and the replication of seed bundles and reports. If the Active's key was changed outside its policy, request a revision.",
  SeedBundleMissing:
    'The seed bundle has not arrived. Check the replicator, or use `ichor seed export` and `ichor seed import`.',
  ApprovalPending:
    'The Active has loaded the new key and does not write with it yet. Check that the Standby is Prepared, then run `ichor policy approve`. To halt a timer, set `activationPolicy` to manual.',
  StandbyNotPrepared:
    "The Standby has not reported that it can read the new key. Check the Standby's policy and the replication of seed bundles and reports. If it is unreachable and you cannot wait, `ichor policy approve --force` gives up the failover until it has caught up.",
} as const;

export type PolicyReason = keyof typeof POLICY_REASONS;
