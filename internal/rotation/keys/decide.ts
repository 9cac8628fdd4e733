import { isAtLeast, operationAbandonable, ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import { DEFAULT_SETTINGS, type Settings, timestamp, waitedSince } from '../context.ts';
import { blockedBy, type Decision, SETTLE_RECHECK_MS, waitFor, waitOut } from '../decision.ts';
import { hold } from '../hold.ts';
import type { Observation } from '../observation.ts';
import { quiescence } from '../quiescence.ts';
import { acting, firstOf, type KeyContext, type KeyRule, keyContextOf, perform } from './context.ts';
import { everyNodeRead, noForeignKeys } from './gates.ts';
import { kmsPluginRuns } from './kms.ts';
import { memberOf, membershipFixed, retire } from './membership.ts';
import { preflight, routeExists } from './preflight.ts';
import { writerFor } from './resources.ts';
import { rollOut, UNVERIFIED } from './rollout.ts';
import { finalLayout, routeRequest } from './route.ts';
import { moveTo, runStep, stepOfNodes } from './steps.ts';

/** In order. The first rule with an answer decides, and `runStep` decides otherwise. */
const RULES: readonly KeyRule[] = [
  over,
  deletionHeld,
  retire,
  abandoned,
  quiescent,
  recorded,
  paused,
  starting,
  finishing,
  inStep,
  retargeted,
];

/** Longer than a call of a deleted operation can take to land, even through a proxy. */
const ADOPTION_MS = 100_000;

/** What a key rotation does next, from one observation alone. */
export function decideKeys(observation: Observation, settings: Settings = DEFAULT_SETTINGS): Decision {
  const context = keyContextOf(observation, settings);
  return firstOf(RULES, context) ?? runStep(context);
}

function over({ observation, record }: KeyContext): Decision | undefined {
  const { metadata, status } = observation.operation;
  if (status.stage !== 'Done') return undefined;
  const isOurs = record?.owner === metadata.uid;
  if (isOurs && !record.bundleReplaced) return replaceBundle();
  const message = 'the new keys are in use and stored in the bundle';
  const isOpen = isOurs || metadata.finalizers.includes(ROTATION_FINALIZER);
  return isOpen ? acting({ kind: 'complete' }, 'Completed', message) : { kind: 'done', reason: 'Completed', message };
}

function deletionHeld({ observation: { operation } }: KeyContext): Decision | undefined {
  const { abandonable, why: message } = operationAbandonable(operation);
  const isNoted = operation.status.conditions.some(({ type }) => type === 'DeletionHeld');
  if (operation.metadata.deletionTimestamp === undefined || abandonable || isNoted) return undefined;
  const reason = 'PastPointOfNoReturn';
  return {
    ...acting({ kind: 'update-status' }, reason, message),
    conditions: [{ type: 'DeletionHeld', status: 'True', reason, message }],
  };
}

function abandoned(context: KeyContext): Decision | undefined {
  const { observation, record, status } = context;
  const { operation } = observation;
  if (operation.metadata.deletionTimestamp === undefined || !operationAbandonable(operation).abandonable)
    return undefined;
  const hasStarted = operation.status.stage !== 'Pending';
  const reverting = hasStarted && record !== undefined ? (quiescent(context) ?? revert(context)) : undefined;
  if (reverting !== undefined) return reverting;
  if (status.fixtureWrittenAt !== undefined)
    return perform({ kind: 'remove-fixture' }, 'Abandoning', { fixtureWrittenAt: undefined });
  // A record that is damaged, or that another operation left, may hold keys in use.
  const ownsRecord = record !== undefined && (hasStarted || record.owner === operation.metadata.uid);
  return acting(
    { kind: 'abandon', uncordon: [], ...(!ownsRecord && { keepsRecord: true }) },
    'Abandoning',
    'the rotation is abandoned; the old keys stay in use',
  );
}

function revert(context: KeyContext): Decision | undefined {
  const blocker = everyNodeRead(context) ?? noForeignKeys(context);
  if (blocker !== undefined) return hold(context.shared, blocker);
  // If a node already writes with the new key, the status was out of date and the rotation can only go forward.
  return stepOfNodes(context) === 'Add' ? rollOut(context, 'Before') : followNodes(context);
}

function quiescent({ shared }: KeyContext): Decision | undefined {
  return quiescence(shared);
}

function recorded({ observation, record, status }: KeyContext): Decision | undefined {
  const lost = (message: string): Decision => blockedBy({ reason: 'RecordLost', message });
  const { stage } = observation.operation.status;
  if (!observation.record.known) return lost(observation.record.message);
  if (stage === 'Pending') return undefined;
  if (record === undefined) return lost(`keyrotation.yaml is missing in stage ${stage}`);
  const target = record.encryption && cipherFingerprint(writerFor(finalLayout(record.encryption.route), 'secrets'));
  const isSame = target === status.targetKey?.fingerprint && record.serviceAccount?.new === status.serviceAccount?.new;
  return isSame || !isAtLeast(stage, 'Issuing')
    ? undefined
    : lost('keyrotation.yaml does not hold the keys that this rotation started with');
}

function paused({ observation }: KeyContext): Decision | undefined {
  if (!observation.operation.spec.paused) return undefined;
  return waitFor({ reason: 'PausedByUser', message: 'paused; no node or object is changed' }, SETTLE_RECHECK_MS);
}

/** A record that an earlier operation left is reused, because its keys may be on the nodes already. */
function starting(context: KeyContext): Decision | undefined {
  const { observation, record, shared, nodes } = context;
  const { metadata, status } = observation.operation;
  if (status.stage !== 'Pending') return undefined;
  const blocker = preflight(context);
  if (blocker !== undefined) return blockedBy(blocker);
  if (record === undefined) return perform({ kind: 'write-key-record' }, 'KeysStored');
  const left = ADOPTION_MS - waitedSince(shared, metadata.creationTimestamp);
  if (record.owner !== metadata.uid && left > 0) {
    return waitOut(
      {
        reason: 'NotQuiescent',
        message: "reusing an earlier operation's keys once its calls can no longer take effect",
      },
      left,
    );
  }
  if (record.encryption !== undefined && context.status.fixtureWrittenAt === undefined) {
    return perform({ kind: 'write-fixture' }, 'Starting', { fixtureWrittenAt: timestamp(shared) });
  }
  return moveTo(context, stepOfNodes(context) ?? 'Add', { members: nodes.map(memberOf) });
}

/** After the last verification no gate applies, so a node that is lost now cannot keep the new keys out of the bundle. */
function finishing({ status, record }: KeyContext): Decision | undefined {
  if (status.verifiedAt === undefined) return undefined;
  if (!record?.bundleReplaced || !status.saved) return replaceBundle();
  if (status.fixtureWrittenAt !== undefined)
    return perform({ kind: 'remove-fixture' }, 'ReplacingBundle', { fixtureWrittenAt: undefined });
  return acting({ kind: 'enter-stage', stage: 'Done' }, 'Completed', `rotated ${status.targets.join(' and ')}`);
}

function replaceBundle(): Decision {
  return acting({ kind: 'replace-bundle' }, 'ReplacingBundle', 'writing the new keys to the bundle', { saved: true });
}

function inStep(context: KeyContext): Decision | undefined {
  const blocker = firstOf([everyNodeRead, membershipFixed, noForeignKeys], context);
  return blocker === undefined ? followNodes(context) : hold(context.shared, blocker);
}

function followNodes(context: KeyContext): Decision | undefined {
  const step = stepOfNodes(context);
  if (step === context.step) return undefined;
  if (step !== undefined) return moveTo(context, step);
  return blockedBy({
    reason: 'ForeignConfiguration',
    message: `a control plane is ahead of step ${context.step}, and more than one step ahead of another`,
  });
}

/** Nothing is encrypted with the new key during Accepting, so a changed spec can replace it. */
function retargeted(context: KeyContext): Decision | undefined {
  const { record, spec, step } = context;
  if (step !== 'Add' || record?.encryption === undefined || record.encryption.request === routeRequest(spec))
    return undefined;
  const blocker = routeExists(context) ?? kmsPluginRuns(context);
  return blocker === undefined
    ? { ...perform({ kind: 'write-key-record' }, 'KeysStored'), mark: UNVERIFIED }
    : blockedBy(blocker);
}
