import { POLICY_LABEL } from '../../../api/v1alpha1/confirmations.ts';
import { adviceFor, type Reason, type Remedy } from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import { nodeDown } from '../gates/node-down.ts';
import { forRefusedRetirement, forVacancy } from './members.ts';
import { forCordon, forHealth } from './nodes.ts';
import { type Adviser, fix, generalFix, type OptionChange, RESUME, resumeWith, rotateWith, run } from './remedy.ts';
import { forOldTokens } from './tokens.ts';
import { forUnapproved } from './unapproved.ts';

/** Advises the user to wait. It is for reasons that report progress, or a wait that ends by itself. */
const progress: Adviser = (_, { reason }) => [{ action: 'wait', description: adviceFor(reason) }];

/** Offers two remedies: fix the cause (`how`), or change an option to continue despite it (`otherwise`). */
function fixOr(how: string, otherwise: string, change: OptionChange, command: typeof resumeWith = resumeWith): Adviser {
  return (context) => [fix(how), command(context, otherwise, change)];
}

const NO_PURGE: OptionChange = { flags: ['--no-purge-history'], field: 'spec.keyRotation.purgeHistory', value: false };

function forHandOff(context: Context): readonly Remedy[] {
  const down = nodeDown(context);
  if (down !== undefined) return ADVISERS[down.reason]?.(context, down) ?? [generalFix(context, down)];
  // In the controller's own cluster, the user's kubeconfig is among those that stop working.
  const merge = context.observation.ownCa === undefined ? [] : ['--merge'];
  const args = ['cluster', 'credentials', '--acknowledge', ...merge];
  return [run('Complete the hand-off to the new talosconfig and kubeconfig.', args)];
}

function forApproval(context: Context): Remedy[] {
  const { metadata, spec } = context.observation.operation;
  const policy = spec.keyRotation?.awaitApproval ? metadata.annotations[POLICY_LABEL] : undefined;
  if (policy !== undefined)
    return [
      fix(
        `Only the pair's policy approves this revision. Where the Active's policy is, run ichor policy approve ${policy}. If this cluster's policy was deleted, first create it again under that name.`,
      ),
    ];
  const approval: OptionChange = { flags: ['--approve'], field: 'spec.keyRotation.awaitApproval', value: false };
  return [rotateWith(context, 'Let the API servers use the new keys.', approval)];
}

/** The remedies for `BundleMismatch`. Before the operation starts, the node may be outdated rather than the bundle. */
function forMismatch(context: Context): Remedy[] {
  const drift = fix('If the bundle is right, give that node a config generated from it.');
  return [...(context.stage === 'Pending' ? [drift] : []), fix(adviceFor('BundleMismatch'))];
}

/** The function that finds the remedies for each reason. An unlisted reason gets its general advice as the remedy. */
export const ADVISERS: Readonly<Partial<Record<Reason, Adviser>>> = {
  // Unhealthy nodes.
  ApiServerNotReady: forHealth,
  ControlPlanePodNotReady: forHealth,
  EtcdNotWhole: forHealth,
  EtcdPkiNotLoaded: forHealth,
  KubernetesUnknown: forHealth,
  MachineInMaintenance: forHealth,
  MachineListIncomplete: forHealth,
  MachineUnknown: forHealth,
  MachineUntrusted: forHealth,
  NodeNotReady: forHealth,
  ProvingMachine: forHealth,
  RebootingEtcd: forHealth,
  Reverting: forHealth,
  RebootOverdue: forHealth,
  ControlPlaneCordoned: forCordon,
  NodeNotApproved: forUnapproved,
  BundleMismatch: forMismatch,
  ClusterTransitioning: forVacancy,
  AwaitingReplacement: forVacancy,
  RetireRefused: forRefusedRetirement,

  // Waits that the user must end.
  AwaitingCredentials: forHandOff,
  PausedByUser: () => [RESUME],
  WaitingApproval: forApproval,

  // Reasons for which the user can either fix the cause or set an option to continue anyway.
  AwaitingClients: fixOr(
    'Give the clients new credentials; ichor cluster clients shows who has switched. To continue without one, run ichor operation resume --waive-client NAME.',
    'Stop waiting for clients. Those with old credentials will lose access.',
    { flags: ['--wait-for-clients', '0s'], field: 'spec.waitForClientsSeconds', value: 0 },
  ),
  AwaitingWorkloadRestarts: fixOr(
    'Restart the workloads that ichor cluster status lists.',
    'Let Ichor restart those that need it.',
    {
      flags: ['--restart-policy', 'needed'],
      field: 'spec.restartWorkloads',
      value: 'Needed',
    },
  ),
  DrainingControlPlane: fixOr(
    'Move the pods that the message names, or change the PodDisruptionBudget that blocks them.',
    'If the node holds no storage, reboot without a drain. Its pods stop until it is back.',
    { flags: ['--drain', 'never'], field: 'spec.drain', value: 'Never' },
  ),
  EvacuationHookRefused: fixOr(
    'Fix the cause, and Ichor retries the hook. To replace it, run ichor operation resume --evacuation-hook PROGRAM.',
    'Skip the hook. Storage then stays where it is.',
    { flags: ['--evacuation-hook', '/usr/bin/true'], field: 'spec.evacuationHook', value: null },
  ),
  ObjectUnreadable: () => [
    run('If a retired key opens the objects, store them under the current key.', 'etcd reencrypt'.split(' ')),
    fix(
      'Otherwise fix the cause that the message gives. An API server that restarts before then may never become ready.',
    ),
  ],
  OldTokensInUse: (context) => forOldTokens(context),
  ProvingRefusal: fixOr(
    'Check the service that the message names, or open its port to this host.',
    'If the port is unreachable, skip its check and list it in the report.',
    { flags: ['--unreachable-endpoints', 'report'], field: 'spec.unreachableEndpoints', value: 'Report' },
  ),
  PublishingRootCABundle: fixOr(
    'Exempt the ConfigMap kube-root-ca.crt from the webhook or controller that rejects or reverts the change.',
    'Continue without publishing both CAs. Pods then get the new CA only after it is in use.',
    { flags: ['--root-ca-bundle', 'skip'], field: 'spec.rootCaBundle', value: 'Skip' },
  ),
  PurgeIncomplete: fixOr(
    'Find what writes the objects that the message names, stop it, and resume.',
    'Finish without the purge. etcd snapshots may still hold the old values.',
    NO_PURGE,
    rotateWith,
  ),

  // Reasons that need nothing from the user.
  Abandoning: progress,
  ApplyingConfiguration: progress,
  AwaitingTokens: progress,
  Completed: progress,
  CordoningControlPlane: progress,
  DefragmentingEtcd: progress,
  KeysStored: progress,
  Migrating: progress,
  NodesLeftOut: progress,
  NotQuiescent: progress,
  PastPointOfNoReturn: progress,
  ProjectingRootCABundle: progress,
  ReadOnlyDeploy: progress,
  RecordWritten: progress,
  RemovingKeys: progress,
  Repairing: progress,
  ReplacingBundle: progress,
  RestartingApid: progress,
  RestartingKubelet: progress,
  RetiringNode: progress,
  RevokingToken: progress,
  RollingControlPlanes: progress,
  StageProved: progress,
  Starting: progress,
  WorkloadsListed: progress,
  WritePromote: progress,
};

/** Whether a reason only reports progress, so that nobody needs its code to look up what to do. */
export function isProgress(reason: Reason): boolean {
  return ADVISERS[reason] === progress;
}
