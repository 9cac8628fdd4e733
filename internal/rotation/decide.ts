import { ROTATION_FINALIZER } from '../../api/v1alpha1/index.ts';
import { aborted } from './abort.ts';
import { brokenPlane } from './broken.ts';
import { discardAcknowledgement } from './ca/way-back.ts';
import { type Context, DEFAULT_SETTINGS, firstOf, type Settings, type Step } from './context.ts';
import { act, blockedBy, type Decision, SETTLE_RECHECK_MS, waitFor } from './decision.ts';
import { withNodeReleased } from './drain/release.ts';
import { blamingEtcd } from './gates/etcd-down.ts';
import { withdrawApprovals } from './membership/approvals.ts';
import { withExcludedWorkers } from './membership/excluded-workers.ts';
import { awaitReplacement, retire } from './membership/retire.ts';
import type { Observation } from './observation.ts';
import { pausedText } from './owner-steps/before-switch.ts';
import { caughtUp, isAborting } from './position.ts';
import { quiescence } from './quiescence.ts';
import { rebooting } from './reboot/rebooting.ts';
import { replaceBundle, runStage } from './stages.ts';
import { withStopFirst } from './stop-first.ts';
import { askTracks } from './track.ts';
import { contextOf } from './tracks.ts';
import { yieldToUpgrades } from './upgraders/wait.ts';

/** The rules that take precedence over the current stage's steps, in order. The first to return a result wins. */
const RULES: readonly Step[] = [
  urgent,
  withdrawApprovals,
  retire,
  caughtUp,
  aborted,
  discardAcknowledgement,
  quiescence,
  recorded,
  rebooting,
  paused,
  awaitReplacement,
];

/** What an operation of any type does next, from one observation alone. */
export function decide(observation: Observation, settings: Settings = DEFAULT_SETTINGS): Decision {
  return withExcludedWorkers(observation, settings, (each) => decideForOthers(each, settings));
}

function decideForOthers(observation: Observation, settings: Settings): Decision {
  const context = contextOf(observation, settings);
  const { stage } = observation.operation.status;
  if (stage === 'Done') return over(context);
  const next = firstOf(RULES, context) ?? runStage(context, stage);
  const aborts = isAborting(context);
  const released = withNodeReleased(context, yieldToUpgrades(context, next), aborts ? 'abort' : undefined);
  // A graceful stop needs a working kubelet, which a broken control plane may lack.
  const decision = aborts && brokenPlane(context) ? released : withStopFirst(context, released);
  const explained = context.tracks.reduce((told, track) => track.explain?.(context, told) ?? told, decision);
  return explained.kind === 'wait' || explained.kind === 'blocked' ? blamingEtcd(observation, explained) : explained;
}

/**
 * Finishes the cleanup in Done. The stage is stored before the records are removed, so a crash can leave them behind.
 */
function over(context: Context): Decision {
  const { metadata, status } = context.observation.operation;
  const open = context.tracks
    .map((track) => track.record(context))
    // Ignore another operation's rotation record for secrets that reach the bundle only after verification. That record
    // may belong to a later operation.
    .filter(({ exists, adoptedFrom, verification }) => exists && !(adoptedFrom && verification));
  const unsaved = open.filter(({ isSaved }) => !isSaved);
  if (unsaved.some(({ verification }) => verification === undefined)) {
    // Block, because someone restored an older bundle and only the rotation record has the nodes' secrets.
    const names = unsaved.flatMap(({ targets }) => targets).join(', ');
    return blockedBy({
      reason: 'BundleMismatch',
      message: `the rotation is done, and secrets.yaml does not hold its new secrets (${names}); Ichor keeps the record until it does`,
    });
  }
  if (unsaved.length > 0) return replaceBundle(context);
  const { message } = status;
  return open.length > 0 || metadata.finalizers.includes(ROTATION_FINALIZER)
    ? act({ kind: 'complete' }, 'Completed', message)
    : { kind: 'done', reason: 'Completed', message };
}

function urgent(context: Context): Decision | undefined {
  return askTracks(context, (track) => track.urgent?.(context));
}

function recorded(context: Context): Decision | undefined {
  const blocker = askTracks(context, (track) => track.record(context).problem);
  return blocker === undefined ? undefined : blockedBy(blocker);
}

function paused({ observation }: Context): Decision | undefined {
  if (!observation.operation.spec.paused) return undefined;
  return waitFor({ reason: 'PausedByUser', message: pausedText(observation.operation) }, SETTLE_RECHECK_MS);
}
