import { z } from 'zod';
import { CLAUSES } from './clauses.ts';
import { Timestamp } from './fields.ts';
import type { Target } from './rotation.ts';

/** The secrets that only control planes hold. */
export const CONTROL_PLANE_TARGETS: readonly Target[] = [
  'etcd',
  'kubernetes-aggregator',
  'etcd-encryption',
  'service-account',
];

/** The secrets that a worker needs to get its Talos API certificate. It gets none if it boots with an old one. */
export const TALOS_API_TARGETS: readonly Target[] = ['talos', 'talos-token'];

/** A control plane that the user has declared lost. */
export const RetireRequest = z.strictObject({
  name: z.string().min(1).max(253),
  memberID: z.string().max(16).optional(),
  replace: z.boolean().optional(),
});

/** See the schema of the same name. */
export type RetireRequest = z.infer<typeof RetireRequest>;

/** A control plane that the operation has removed. */
export const RetiredNode = z.strictObject({
  name: z.string(),
  memberID: z.string().optional(),
  /** The number of etcd members that were left. */
  remaining: z.int().nonnegative(),
  retiredAt: Timestamp,
  /** When a replacement control plane was first seen. */
  replacedAt: Timestamp.optional(),
});

/** See the schema of the same name. */
export type RetiredNode = z.infer<typeof RetiredNode>;

/** Records when the user last resumed an operation that had cordoned a node. Each new value allows two more drains. */
export const RESUMED_ANNOTATION = 'ichor.maesh.dev/resumed-at';

/** The limit of `spec.drainTimeoutSeconds`: one day. */
export const LONGEST_DRAIN_TIMEOUT_SECONDS = 86_400;

/** Spec fields about the nodes themselves. All can be changed while the operation runs. */
export const NODE_SPEC_FIELDS = {
  drainTimeoutSeconds: z.int().min(1).max(LONGEST_DRAIN_TIMEOUT_SECONDS).optional(),
  reboots: z.enum(['Always', 'Needed']).optional(),
  rebootMode: z.enum(['Default', 'PowerCycle']).optional(),
  ignoreStorage: z.array(z.string().min(1).max(400)).max(500).optional(),
  excludeNodes: z.array(z.string().min(1).max(253)).max(500).optional(),
  retiredNodes: z.array(RetireRequest).max(16).optional(),
};

/** Status fields about what a reboot does to storage and workloads. */
export const REBOOT_STATUS_FIELDS = {
  certainReboots: z.array(z.string()).optional(),
  guestStopSeconds: z.int().positive().optional(),
  nextReboot: z
    .strictObject({
      machine: z.string(),
      bootID: z.string(),
      since: Timestamp,
      reports: z.array(z.string()).optional(),
    })
    .optional(),
  storageFaults: z.array(z.strictObject({ name: z.string(), count: z.int().positive() })).optional(),
  takenDown: z.array(z.strictObject({ owner: z.string(), at: Timestamp })).optional(),
  drainProgressAt: Timestamp.optional(),
  drainBatch: z.int().positive().optional(),
  drainPodsLeft: z.int().nonnegative().optional(),
  tiedWorkloads: z.array(z.string()).optional(),
  downForReboot: z.array(z.string()).optional(),
  drainEvicted: z.array(z.string()).optional(),
  drainAttempts: z
    .array(
      z.strictObject({
        machine: z.string(),
        count: z.int().positive(),
        free: z.int().positive().optional(),
        generation: z.int(),
        resumedAt: z.string().optional(),
      }),
    )
    .optional(),
  drainStall: z
    .strictObject({
      machine: z.string(),
      message: z.string(),
      causes: z.array(z.string()),
      generation: z.int(),
      isRepeated: z.boolean().optional(),
      releasedAt: Timestamp.optional(),
    })
    .optional(),
  readyBefore: z
    .array(
      z.strictObject({
        owner: z.string(),
        ready: z.int().positive(),
        unready: z.array(z.string()).optional(),
        elsewhere: z.array(z.string()).optional(),
        apiVersion: z.string().optional(),
        pods: z.int().positive().optional(),
      }),
    )
    .optional(),
};

/** CRD descriptions of the fields about nodes. */
export const NODE_DESCRIPTIONS = {
  'spec.drainTimeoutSeconds':
    'How long a drain may go without progress before Ichor uncordons the node. Default: 300. A pod that is stopping gets its grace period, for up to an hour or this time, whichever is longer.',
  'spec.reboots':
    '`Needed` (the default) spares a control plane its reboots for a new etcd CA if Talos, from 1.15, is verified to have restarted etcd itself. `Always` reboots every control plane.',
  'spec.rebootMode':
    '`PowerCycle` reboots through the firmware, for machines that hang after kexec. `Default` lets Talos use kexec.',
  'spec.ignoreStorage':
    'Ceph health checks and Longhorn volumes that reboots do not wait for, each as namespace/name, or `all`.',
  'spec.excludeNodes':
    'Workers that the operation does not wait for, and Nodes without a machine of their own. A worker that misses a rotation of the Talos CA must be reset at its console.',
  'spec.retiredNodes':
    'Permanently lost control planes to remove from etcd and Kubernetes. If two remain, each reboot interrupts the Kubernetes API.',
  'spec.retiredNodes[].name': 'The name of its Node.',
  'spec.retiredNodes[].memberID': 'Its etcd member. Needed only to retire a second machine of the same name.',
  'spec.retiredNodes[].replace': 'Waits for a new control plane before continuing.',
  'status.caRotation.retiredNodes': 'The control planes that the operation has removed.',
  'status.caRotation.leftOutNodes':
    'The excluded workers that were behind at the end of the last stage, and those whose Node vanished in a reboot.',
  'status.caRotation.certainReboots':
    'The control planes whose reboots were certain at the start, if Talos restarts etcd on any. A reboot of another one waits while it would erase data.',
  'status.caRotation.guestStopSeconds':
    "How much longer the current reboot may take, because Talos first stops the node's virtual machines and containers.",
  'status.caRotation.nextReboot': 'The latest node whose storage and workloads were checked before its reboot.',
  'status.caRotation.storageFaults': 'The faults that Ceph and Longhorn have had since before the first reboot.',
  'status.caRotation.takenDown': 'The workloads that the current drain has moved, and waits for.',
  'status.caRotation.drainProgressAt':
    'When a pod last left the drained node, or a moved workload came back. The timeout counts from then.',
  'status.caRotation.drainBatch': 'How many single replicas the next batch of a drain moves.',
  'status.caRotation.drainPodsLeft': 'How many pods were on the drained node at its last progress or eviction.',
  'status.caRotation.tiedWorkloads': 'The workloads whose only pod found no other node. Later drains evict them last.',
  'status.caRotation.downForReboot': 'The workloads whose evicted pods wait for the cordoned node.',
  'status.caRotation.drainEvicted': 'The workloads of which the current drain has evicted a pod.',
  'status.caRotation.drainAttempts':
    'How often each node was cordoned for its next reboot. After ten times, or two that were not free, only a resume or a change to the spec allows another.',
  'status.caRotation.drainAttempts[].free':
    'How many of those drains only moved pods to other nodes, or never got their cordon.',
  'status.caRotation.drainStall': 'The latest drain that ended without a reboot, and why.',
  'status.caRotation.readyBefore':
    'How ready the workloads of the latest rebooted node were before its reboot. The next reboot waits for that.',
  'status.caRotation.etcdRebootEndedAt': 'When the latest rebooted control plane was healthy again.',
};

/** Reasons that concern single nodes. */
export const NODE_REASONS = {
  StateUnhealthy:
    'The node cannot write its STATE partition, so it would lose a new config at its next boot. Check talosctl -n NODE get volumestatus STATE, and repair or replace the node.',
  UpgradeStaged:
    'A Talos upgrade is waiting for the next boot of this node. Reboot the node yourself to finish the upgrade, or cancel it with talosctl -n NODE meta delete 0x07.',
  TimeServerUnreachable:
    'After a boot, Talos starts etcd and the kubelet only when a time server has answered. Fix NTP, or set a bootTimeout in the time settings of the machine config. Ichor checks again every minute. On an IPv6-only node this can be a false alarm, because the check in Talos tries one address of each server and prefers IPv4: add a time server by its IPv6 address.',
  AwaitingStorage: `Before a reboot, Ceph and Longhorn must be as healthy as they were before the first. Let them recover, or repair what the message names. To reboot anyway, ${CLAUSES.ignoreStorage.cli}.`,
  InvalidExclusion: `${CLAUSES.onlyWorkers.cli}, as kubectl get nodes shows them. A lost control plane is retired instead.`,
  NodesLeftOut: 'Ichor records which excluded or vanished workers are behind. It updates one that returns in time.',
  RetiringNode: 'A lost control plane is being removed from etcd and Kubernetes.',
  RetireRefused:
    'A control plane can be retired only while it is unreachable and the others form a quorum. Restore the others, or withdraw the request with ichor operation retire-node --node NAME --cancel.',
  AwaitingReplacement:
    'Prepare the config of a new control plane with ichor operation join-config, and apply it. To finish without one, repeat ichor operation retire-node without --replace.',
} as const;
