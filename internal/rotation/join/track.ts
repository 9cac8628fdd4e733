import { isAtLeast } from '../../../api/v1alpha1/index.ts';
import { type Context, controlPlanes, firstOf, isKnown, type KnownMachine } from '../context.ts';
import type { Decision } from '../decision.ts';
import { act } from '../decision.ts';
import { controlPlanePodsReady } from '../gates/control-plane-pods-ready.ts';
import { everyMachineKnown } from '../gates/every-machine-known.ts';
import { everyMachineListed } from '../gates/every-machine-listed.ts';
import { hold, sinceLastChange } from '../hold.ts';
import { pass } from '../pass.ts';
import { unproved } from '../proof.ts';
import { adoption, quiescence } from '../quiescence.ts';
import { readmit } from '../reboot/evacuation.ts';
import { rebooting } from '../reboot/rebooting.ts';
import { roll } from '../reboot/roll.ts';
import { withCheckLimits } from '../refusals.ts';
import { awaitRestarts } from '../restart.ts';
import { alone, type Change, type RecordState, type Track } from '../track.ts';
import { acceptedBy, bootChange, delivered, dueOn } from './delivery.ts';
import { everyNodeRead, noForeignSecrets } from './gates.ts';
import { startTrial, superviseTrial } from './mesh.ts';
import { preflight } from './preflight.ts';
import { anyOf, heldBy, joinOf, joinTargets, nodeJoin, noteReturned, recordOf } from './state.ts';
import { withStrandingDeadline } from './stranding.ts';
import { JOIN_DESCRIPTORS } from './targets.ts';
import { oldTokensRefused, revokeAgain, revokeFirst } from './verify.ts';

/**
 * The two join tokens and the cluster identity. Talos has room for one value of each, so there is no overlap: every
 * node gets the new ones in Accepting, and they are never rolled back.
 */
export const joinTrack: Track = {
  record: recordState,
  restartsApiServer: ({ observation }) => anyOf(joinTargets(observation), (each) => each.restartsKubernetes),
  preflight,
  prepare(context) {
    const { exists, adoptedFrom } = recordState(context);
    if (exists) return adoptedFrom === undefined ? undefined : adoption(context, adoptedFrom);
    const targets = joinTargets(context.observation);
    const message = `storing new values for ${targets.join(', ')}`;
    return act({ kind: 'write-join-record', targets }, 'RecordWritten', message);
  },
  urgent: (context) =>
    recordState(context).problem === undefined ? (superviseTrial(context) ?? revokeAgain(context)) : undefined,
  alongside: (context) => startTrial(context) ?? revokeFirst(context),
  inspect(context) {
    const blocker = everyNodeRead(context) ?? noForeignSecrets(context);
    return blocker && hold(context, blocker);
  },
  explain: withStrandingDeadline,
  change,
  bootChange,
  workersFirst,
  unrendered(context, node) {
    const { config = {}, loaded = {} } = nodeJoin(node) ?? {};
    const stale = heldBy(context, node, 'new').find((target) => (loaded[target] ?? config[target]) !== config[target]);
    return stale && `${JOIN_DESCRIPTORS[stale].user} has not loaded the new ${JOIN_DESCRIPTORS[stale].title}`;
  },
  stageGates: [everyMachineListed, controlPlanePodsReady],
  settle: (context) => (isAtLeast(context.stage, 'Issuing') ? undefined : oldTokensRefused(context)),
  conclude: oldTokensRefused,
  outcome(context) {
    const { probes = [] } = joinOf(context);
    return (
      withCheckLimits(`${joinTargets(context.observation).join(', ')}: replaced on every node`, probes) +
      returned(context)
    );
  },
  abort,
  leftovers: (context) =>
    recordState(context).isSaved
      ? [`the new ${joinTargets(context.observation).join(', ')} stay in use${returned(context)}`]
      : [],
};

function returned({ observation }: Context): string {
  const tokens = observation.operation.status.joinRotation?.returnedTokens?.join(' and ');
  return tokens ? `; the old ${tokens} worked again for a time, so check the cluster for unknown nodes and CSRs` : '';
}

function recordState(context: Context): RecordState {
  const { metadata, status } = context.observation.operation;
  const { bundle } = joinOf(context);
  const record = recordOf(context);
  const message = whyLost(context);
  const problem = message === undefined ? undefined : ({ reason: 'RecordLost', message } as const);
  const secrets = status.joinRotation?.secrets ?? [];
  const isSaved = secrets.length > 0 && secrets.every((each) => bundle[each.name] === each.new);
  const targets = joinTargets(context.observation);
  if (record === undefined) return { targets, exists: false, isSaved, problem };
  const adoptedFrom = record.owner === metadata.uid ? undefined : (record.owner ?? 'unknown');
  return { targets, exists: true, adoptedFrom, isSaved, problem };
}

function whyLost(context: Context): string | undefined {
  const { status } = context.observation.operation;
  const { record } = joinOf(context);
  if (!record.known) return record.message;
  if (record.value === undefined)
    return status.stage === 'Pending' ? undefined : `joinrotation.yaml is missing in stage ${status.stage}`;
  const { new: values } = record.value;
  const [held, wanted] = [Object.keys(values).join(', '), joinTargets(context.observation).join(', ')];
  if (held !== wanted) return `joinrotation.yaml belongs to a rotation of ${held}; rotate those targets to finish it`;
  // In Pending, do not compare the secrets with the status: no node has the secrets yet, and a missing
  // joinrotation.yaml is created again.
  if (status.stage === 'Pending') return undefined;
  return (status.joinRotation?.secrets ?? []).every((each) => values[each.name] === each.new)
    ? undefined
    : 'joinrotation.yaml does not hold the secrets that this rotation started with';
}

function change(context: Context, node: KnownMachine): Change | undefined {
  const targets = dueOn(context, node, 'apply');
  if (targets.length === 0 || context.stage === 'Pending') return undefined;
  const restarts = anyOf(targets, (each) => each.restartsKubernetes);
  return {
    part: { join: delivered(context, 'apply') },
    reason: 'ApplyingConfiguration',
    message: (nodes) => `${nodes}: applying the new ${targets.join(', ')}`,
    restartsApiServer: restarts,
    restartsKubelet: restarts,
    changesCas: false,
    isLagging: context.stage !== 'Accepting',
    isCutOff: false,
    mark: () => noteReturned(context, acceptedBy(node, targets)),
  };
}

/**
 * Lets the workers change while one control plane has the new Talos token and the others still have the old one. A
 * worker that boots without a trustd that accepts its token has no Talos API.
 */
function workersFirst(context: Context): Context | undefined {
  const holds = (side: 'old' | 'new') => (node: KnownMachine) =>
    anyOf(heldBy(context, node, side), (each) => each.pairsWithTrustd);
  const planes = controlPlanes(context).filter(isKnown);
  const isSplit = planes.some(holds('old')) && planes.some(holds('new'));
  const isVerified = (node: KnownMachine): boolean => unproved(context, node) === undefined;
  const isApplied = anyOf(delivered(context, 'apply'), (each) => each.pairsWithTrustd);
  return context.stage === 'Accepting' && isApplied && isSplit && planes.filter(holds('new')).every(isVerified)
    ? context
    : undefined;
}

/**
 * An abort never restores an old token, because it may have leaked. Once one token has been replaced, the abort
 * replaces the rest and updates the bundle.
 */
function abort(whole: Context): Decision | undefined {
  const context = alone(whole, joinTrack);
  const { machines, operation } = context.observation;
  const { exists, isSaved, adoptedFrom } = recordState(context);
  if (context.stage === 'Pending' || !exists) return undefined;
  if (isSaved) return staysReplaced(context);
  const { bootstrapTokenRevokedAt, staged } = operation.status.joinRotation ?? {};
  const isBegun =
    (bootstrapTokenRevokedAt ?? staged) !== undefined ||
    machines.some((node) => heldBy(context, node, 'new').length > 0);
  if (!isBegun && context.status.applied.length === 0 && adoptedFrom === undefined) return readmit(context);
  const late = quiescence(context) ?? rebooting(context);
  if (late !== undefined) return late;
  const unread = everyMachineKnown(context) ?? everyNodeRead(context);
  if (unread !== undefined) return hold(context, unread);
  if (!isBegun) return readmit(context);
  // A broken node loses its new CAs before this point, and the restart for that is unknown to this track alone.
  const applied = whole.status.applied.filter(({ stage }) => stage === 'Pending');
  const restarting = awaitRestarts({ ...whole, status: { ...whole.status, applied, etcdRebooting: undefined } });
  if (restarting !== undefined) return restarting;
  const message = `keeping the new ${joinTargets(context.observation).join(', ')} in the bundle`;
  const saved = act({ kind: 'replace-bundle', only: 'join' }, 'ReplacingBundle', message);
  return firstOf([startTrial, pass, roll, joinTrack.settle], context) ?? saved;
}

/**
 * During an abort, replaces the tokens again on a node that got old ones while the other secrets were rolled back. At
 * this point, an unreadable node no longer blocks the abort.
 */
function staysReplaced(context: Context): Decision | undefined {
  if ((everyMachineKnown(context) ?? everyNodeRead(context)) !== undefined) return undefined;
  const isReverted = context.observation.machines.some((node) => isKnown(node) && change(context, node) !== undefined);
  if (isReverted) return quiescence(context) ?? rebooting(context) ?? pass(context);
  // Check the old tokens again. A node with an old config recreates the old token's Secret, which shows only once that
  // node's API server is back.
  const { probes, hasOldSecret } = joinOf(context);
  const isDue =
    probes === undefined
      ? sinceLastChange(context) < context.settings.graceMs && context.status.etcdRebooting === undefined
      : hasOldSecret?.known === true && hasOldSecret.value;
  return isDue ? oldTokensRefused(context) : undefined;
}
