import { isAtLeast } from '../../../api/v1alpha1/index.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import { type Context, firstOf, type Step, timestamp } from '../context.ts';
import { type Blocker, blockedBy, type Decision, updateStatus } from '../decision.ts';
import { hold } from '../hold.ts';
import { pass } from '../pass.ts';
import { adoption, quiescence } from '../quiescence.ts';
import { awaitRestarts } from '../restart.ts';
import { alone, type RecordState, type Track } from '../track.ts';
import { type KeyContext, type KeyRule, keysOf, perform } from './context.ts';
import { clusterHealthy, everyNodeRead, noForeignKeys } from './gates.ts';
import { kmsPluginRuns, kmsUnchanged } from './kms.ts';
import { isAt } from './position.ts';
import { preflight, routeExists } from './preflight.ts';
import { writerFor } from './resources.ts';
import { ROLLOUT_REASONS, rolloutTo, UNVERIFIED } from './rollout.ts';
import { finalLayout, routeRequest } from './route.ts';
import { affectedIssuer, enterStage, followNodes, STEP_STAGES, settleStep, stepOfNodes } from './steps.ts';
import { storageChecked, withUnreadableNamed } from './storage-checked.ts';
import { ENCRYPTION } from './targets.ts';
import { versionsKept } from './versions.ts';
import { skippedAsBroken } from './workload-evidence.ts';

/** The rotation logic for the etcd encryption key and the service-account key. Its steps are in `steps.ts`. */
export const keyTrack: Track = {
  ...rolloutTo(({ step }) => step),
  record: (context) => recordState(keysOf(context)),
  preflight: (context) => preflight(keysOf(context)),
  prepare: asStep(prepare),
  reached: (context) => STEP_STAGES[stepOfNodes(keysOf(context)) ?? 'Add'],
  enter: (context, stage) => enterStage(keysOf(context), stage),
  inspect: asStep((keys) => voided(keys) ?? inStep(keys) ?? retargeted(keys)),
  explain: (context, decision) => withUnreadableNamed(keysOf(context), decision),
  stageGates: [],
  settle: asStep(settleStep),
  conclude: asStep((keys) => removeFixture(keys, 'ReplacingBundle')),
  outcome(context) {
    const keys = keysOf(context);
    const { status } = keys;
    const issuer = affectedIssuer(keys);
    const republish = issuer && `publish /openid/v1/jwks again for ${issuer}, whose verifiers still accept the old key`;
    const unchanged = kmsUnchanged(status);
    const rotated = status.targets.filter((target) => target !== ENCRYPTION || unchanged === undefined);
    return [rotated.length > 0 && `rotated ${rotated.join(' and ')}`, unchanged, republish, skippedAsBroken(status)]
      .filter(Boolean)
      .join('; ');
  },
  abort: asStep((keys) => revert(keys) ?? removeFixture(keys, 'Abandoning')),
};

/** Like `keyTrack`, but rolls the nodes back to the keys that they had before the operation. */
const revertingTrack: Track = { ...keyTrack, ...rolloutTo(() => 'Before'), inspect: () => undefined };

function asStep(rule: KeyRule): Step {
  return (context: Context) => rule(keysOf(context));
}

function recordState(context: KeyContext): RecordState {
  const { observation, record, status } = context;
  const message = whyLost(context);
  const problem: Blocker | undefined = message === undefined ? undefined : { reason: 'RecordLost', message };
  const isUnchanged = context.nodes.every((node) => isAt(context, node, context.step));
  const verification = status.verifiedAt !== undefined && (isUnchanged || record === undefined) ? 'passed' : 'pending';
  const state = { targets: context.targets, verification, problem } as const;
  if (record === undefined) return { ...state, exists: false, isSaved: false };
  const isOurs = record.owner === observation.operation.metadata.uid;
  const isSaved = record.bundleReplaced && status.saved === true;
  return { ...state, exists: true, adoptedFrom: isOurs ? undefined : (record.owner ?? 'unknown'), isSaved };
}

function whyLost({ observation, record, status }: KeyContext): string | undefined {
  const { stage } = observation.operation.status;
  if (!observation.record.known) return observation.record.message;
  if (stage === 'Pending') return undefined;
  if (record === undefined) return `keyrotation.yaml is missing in stage ${stage}`;
  const target = record.encryption && cipherFingerprint(writerFor(finalLayout(record.encryption.route), 'secrets'));
  const isSame = target === status.targetKey?.fingerprint && record.serviceAccount?.new === status.serviceAccount?.new;
  return isSame || !isAtLeast(stage, 'Issuing')
    ? undefined
    : 'keyrotation.yaml does not hold the keys that this rotation started with';
}

/**
 * Stores the new keys, writes the test Secrets and checks etcd. A rotation record that an earlier operation left is
 * reused, because its keys may be on the nodes already.
 */
function prepare(context: KeyContext): Decision | undefined {
  const { record, shared, status } = context;
  if (record === undefined) return perform({ kind: 'write-key-record' }, 'KeysStored');
  const { adoptedFrom } = recordState(context);
  const waiting = adoptedFrom === undefined ? undefined : adoption(shared, adoptedFrom);
  if (waiting !== undefined || record.encryption === undefined) return waiting;
  if (status.fixtureWrittenAt !== undefined) return storageChecked(context);
  return perform({ kind: 'write-fixture' }, 'Starting', { fixtureWrittenAt: timestamp(shared) });
}

function removeFixture({ status }: KeyContext, reason: 'Abandoning' | 'ReplacingBundle'): Decision | undefined {
  if (status.fixtureWrittenAt === undefined) return undefined;
  return perform({ kind: 'remove-fixture' }, reason, { fixtureWrittenAt: undefined });
}

function revert(context: KeyContext): Decision | undefined {
  const { shared, record } = context;
  if (shared.stage === 'Pending' || record === undefined) return undefined;
  const late = quiescence(shared);
  if (late !== undefined) return late;
  const unread = everyNodeRead(context) ?? noForeignKeys(context);
  if (unread !== undefined) return awaitRestarts(shared) ?? hold(shared, unread);
  // If a node already writes with the new key, the status was out of date and the rotation can only go forward.
  if (stepOfNodes(context) !== 'Add') return followNodes(context);
  const unhealthy = clusterHealthy(context);
  return pass(alone(shared, revertingTrack)) ?? (unhealthy && hold(shared, unhealthy));
}

/**
 * Records that a node has changed since it was verified, because a later observation may be unable to read the node.
 */
function voided(context: KeyContext): Decision | undefined {
  if (context.status.verifiedAt === undefined || recordState(context).verification === 'passed') return undefined;
  return updateStatus(ROLLOUT_REASONS[context.step], 'a control plane has changed since its verification', UNVERIFIED);
}

function inStep(context: KeyContext): Decision | undefined {
  const blocker = firstOf([everyNodeRead, versionsKept, noForeignKeys], context);
  return blocker === undefined ? followNodes(context) : hold(context.shared, blocker);
}

/** Plans the new encryption key again if the spec changes in Accepting, when nothing is encrypted with it yet. */
function retargeted(context: KeyContext): Decision | undefined {
  const { record, spec, step } = context;
  if (step !== 'Add' || record?.encryption === undefined || record.encryption.request === routeRequest(spec))
    return undefined;
  const blocker = routeExists(context) ?? kmsPluginRuns(context);
  return blocker === undefined
    ? { ...perform({ kind: 'write-key-record' }, 'KeysStored'), mark: UNVERIFIED }
    : blockedBy(blocker);
}
