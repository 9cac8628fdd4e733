import { CLIENT_DESCRIPTIONS } from '../clients.ts';
import { NODE_DESCRIPTIONS } from '../nodes.ts';
import { REPAIR_DESCRIPTIONS } from '../repair.ts';
import { ROTATION_DESCRIPTIONS } from '../rotation.ts';

/** What `kubectl explain` and the API reference say about the fields of a TalosOperation. */
export const OPERATION_DESCRIPTIONS: Readonly<Record<string, string>> = {
  'spec.type': 'What to do. Each type has two equivalent spellings.',
  'spec.caRotation': 'Options of a CA rotation.',
  'spec.caRotation.targets': 'The CAs to replace. Absent or empty means `talos` and `kubernetes`.',
  'spec.keyRotation':
    'Options of a key rotation. A change to the new key takes effect only until the end of Accepting.',
  'spec.keyRotation.targets': 'The keys to replace. Absent or empty means `etcd-encryption`.',
  'spec.keyRotation.provider': 'Defaults to the current provider.',
  'spec.keyRotation.kms': 'The KMS v2 plugin. Required with the provider `kms`.',
  'spec.keyRotation.kms.name': 'The name of the provider, under which objects are stored.',
  'spec.keyRotation.kms.endpoint': "The plugin's socket on each control plane.",
  'spec.keyRotation.resources': 'Resources to encrypt in addition to those that are encrypted now.',
  'spec.keyRotation.keyName': 'Final name of the new key. Defaults to the name of the key that it replaces.',
  'spec.keyRotation.retainKeys': 'How many previous keys stay on the nodes as read keys. Defaults to 0.',
  'spec.keyRotation.keyFrom':
    'The stored document that supplies the new key. Defaults to a random key. `secrets.yaml` supplies the current key, as `ichor config apply` does after a restore.',
  'spec.keyRotation.keyFrom.document': 'Name of the document.',
  'spec.keyRotation.awaitApproval': 'While true, the rotation waits at the end of Accepting.',
  'spec.keyRotation.rewrite': 'How stored objects are rewritten, and at most how many per second.',
  'spec.keyRotation.rewrite.backend': 'Whether Ichor (`Direct`, the default) or Kubernetes rewrites the objects.',
  'spec.keyRotation.rewrite.perSecond': 'The most objects to rewrite per second.',
  'spec.keyRotation.purgeHistory':
    'After the last rewrite, compact and defragment etcd, and verify that no old key opens anything in a new snapshot.',
  'spec.keyRotation.kms.timeoutSeconds': 'How long an API server waits for the plugin.',
  'spec.keyRotation.keepRetiredKeys':
    'How many retired keys the store keeps for restoring backups. Older ones are pruned once they have been exported. Defaults to all.',
  'spec.keyRotation.tokenOverlapSeconds':
    'The least time to publish the new service-account key before it signs, and to accept the old one afterwards.',
  'spec.keyRotation.oldTokens':
    '`Invalidate` drops the old service-account key even if its tokens may be in use. Defaults to `Wait`.',
  'spec.keyRotation.retiredNodes': 'The same as `spec.retiredNodes`, by name.',
  'spec.paused':
    'Stops the rotation after the current step. Ichor uncordons a node that it is draining, and finishes a reboot that has begun.',
  'spec.restartWorkloads':
    'Which workloads are restarted for a new Kubernetes CA or service-account key: Needed (those that may use the API; the default), System (only kube-proxy, CNI, DNS and CSR approvers), Rolling (all; the default after a leak, where System also means this), Never, or Wait until their owners have restarted them.',
  'spec.skipWorkloads':
    'Workloads that Ichor does not restart or wait for, as namespace/Kind/name or namespace/name. A reboot erases their emptyDirs without asking. A name that matches nothing is refused at the start, but is not checked if you add it later with kubectl.',
  'spec.rootCaBundle':
    'Publish (the default) keeps both Kubernetes CAs in every kube-root-ca.crt during the rotation. Skip leaves the ConfigMaps alone.',
  'spec.drain':
    'Whether a control plane is cordoned and drained before its reboot. Auto (the default) skips a single-node cluster. With Never, a reboot erases emptyDirs without asking.',
  'spec.previousBundle': 'Whether the replaced bundle is kept, encrypted, in a Secret of its own.',
  'spec.unreachableEndpoints':
    'By default, a port that Ichor cannot reach is verified from what its node reports. `Hold` waits for a direct check. `Report` also finishes if the node reports nothing.',
  'spec.workerBatchSize': 'Workers to update at once after the canary. Defaults to a tenth of them, and at least 5.',
  'spec.evacuationHook':
    'Absolute path of a program that moves storage off a control plane before its reboot. The controller runs only programs that its administrator allowed.',
  ...NODE_DESCRIPTIONS,
  ...CLIENT_DESCRIPTIONS,
  'status.observedGeneration': 'The generation that this status describes.',
  'status.phase': 'Summary. `Paused` means paused by you or blocked; the reason says which.',
  'status.stage': 'The stage that the cluster is being brought to.',
  'status.reason': 'Reason code for the current step or wait.',
  'status.message': 'What the operation is doing or waiting for.',
  'status.subject': 'What the message is about, such as a `node`. Read this instead of parsing the message.',
  'status.remedies':
    'The ways out while the operation needs you, best first. Each has a `description`. One with `args` names an ichor command, `field` is the field that the command sets, and `patch` is a JSON merge patch that does the same.',
  'status.advice':
    'While the operation needs you: the reason, the message and the remedies as text, with commands that can be pasted. At the hand-off, also what to do before you complete it. After a rotation, the next steps.',
  'status.conditions':
    "`Complete` is true once the rotation is verified. Until then either `Stalled` is true, while the operation is refused or blocked, or `Reconciling` is. `DeletionHeld` is true if a delete came too late to abort it. `CredentialsUnsaved` is true while the hand-off of the controller's own cluster accepts no acknowledgement, because nobody has fetched the new credentials or an export. The others track single steps.",
  'status.caRotation': 'Progress of the CAs, and the reboots, workloads and nodes of every type of operation.',
  'status.caRotation.targets': 'The CAs being replaced, fixed when the rotation starts.',
  'status.caRotation.certificates': 'Old and new SHA-256 fingerprint of each CA.',
  'status.caRotation.stageStartedAt': 'When the current stage started.',
  'status.caRotation.applied': 'The state of each node just before its config was last applied.',
  'status.caRotation.inFlight': 'Calls to nodes whose outcome is not known yet.',
  'status.caRotation.etcdRestarted': 'Control planes that were rebooted in this stage, or verified to need no reboot.',
  'status.caRotation.etcdRestartedAt': 'When the latest reboot was requested.',
  'status.caRotation.etcdRebooting': 'The control plane that is rebooting. Written before the reboot call.',
  'status.caRotation.etcdRebootBootID': "That node's boot ID before the reboot.",
  'status.caRotation.etcdRebootSince': 'When that reboot was first requested.',
  'status.caRotation.etcdDraining': 'The control plane that is being drained.',
  'status.caRotation.drainStartedAt': 'When the drain started.',
  'status.caRotation.drainCutoff':
    "The drain evicts every pod that was created before this time, by the cluster's clock.",
  'status.caRotation.clockJumpMs': "How far the host's clock jumped forward while Ichor ran. No settle time counts it.",
  'status.caRotation.drainTriedAt': 'When evictions were last requested.',
  'status.caRotation.etcdForfeited': 'The control plane that was asked to give up etcd leadership.',
  'status.caRotation.virtualIpMove': 'The control plane that was asked to give up the virtual IP.',
  'status.caRotation.virtualIpMovedAt': 'When Ichor last moved the virtual IP.',
  'status.caRotation.waits': 'What Ichor has waited for since its last progress, and when each cause blocks.',
  'status.caRotation.rootCaBundle': 'Whether both Kubernetes CAs are published in kube-root-ca.crt.',
  'status.caRotation.rootCaWithdrawal': 'After a leak, since when new pods no longer get the old Kubernetes CA.',
  'status.caRotation.staleWorkloads':
    'Workloads that may not have loaded the new Kubernetes CA, as namespace/Kind/name. ichor cluster status prints the step that restarts each. Issuing waits for those in awaited.',
  'status.caRotation.stoppedWorkload': 'The workload that was taken down last. No other goes down until it is back.',
  'status.caRotation.workloads':
    'The workloads that the operation stopped or left running. Once it is complete, each gets an outcome, which is updated until it is Working.',
  'status.caRotation.workloadCheck': 'When the API servers changed, and how far the workloads have been judged.',
  'status.caRotation.stalePodCutoff': 'The creation time of the newest pod that lacked the new Kubernetes CA.',
  'status.caRotation.evacuation': 'The current call to the evacuation hook and its last answer.',
  'status.caRotation.apiServerInstances':
    "By control plane, the kube-apiserver container that ran before this stage's config was applied.",
  'status.caRotation.appliedAt': 'When a config was last applied in this stage.',
  'status.keyRotation': 'Progress of a key rotation.',
  'status.keyRotation.step': 'The config that is being rolled out.',
  'status.keyRotation.activeKey':
    'The key that encrypted the data before this rotation; the new key once it is complete.',
  'status.keyRotation.targetKey': 'The key that is being rolled out.',
  'status.keyRotation.nodes': 'Progress of each control plane in this step.',
  'status.keyRotation.rewrite': 'How many objects have been rewritten, and which failed.',
  'status.keyRotation.storageCheck': 'The check of etcd and its objects before any node changes.',
  'status.keyRotation.cleanup': 'A compaction and defragmentation of etcd in progress.',
  'status.keyRotation.purgedAt': 'When a snapshot of every etcd member showed nothing that an old key opens.',
  'status.keyRotation.history': 'The last five encryption key changes, newest first.',
  'status.history': "Up to 50 changes, oldest first: each stage's first, and the latest.",
  'status.completedAt': 'When the rotation completed.',
  ...ROTATION_DESCRIPTIONS,
  ...REPAIR_DESCRIPTIONS,
};
