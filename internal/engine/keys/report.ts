import { isAtLeast, type KeyIdentity, KeyRotationStatus, type OperationStage } from '../../../api/v1alpha1/index.ts';
import type { EncryptionLayout } from '../../../pkg/machineconfig/index.ts';
import { identityOf } from '../../rotation/keys/adopt.ts';
import type { KeyContext } from '../../rotation/keys/context.ts';
import { isAt } from '../../rotation/keys/position.ts';
import { keyedResources, writerFor } from '../../rotation/keys/resources.ts';
import { finalLayout, layoutAt, needsPatch } from '../../rotation/keys/route.ts';
import { unproved } from '../../rotation/proof.ts';
import { keyContextOf } from '../../rotation/tracks.ts';
import { wallDate } from '../../rotation/wall-time.ts';
import { partOf, patched, type StatusUpdate, type TrackStatus } from '../track.ts';

type History = KeyRotationStatus['history'];

const HISTORY_LENGTH = 5;

/** Computes the key rotation's part of an operation's next status. */
export function reportKeys(update: StatusUpdate): TrackStatus {
  const context = keyContextOf(update.observation);
  const { operation, decision, stage, now } = update;
  const before = operation.status.keyRotation ?? { ...context.status, history: context.observation.earlier };
  const current = patched(before, partOf(update.patch, KeyRotationStatus));
  // Update the keys named in the status only before Issuing. From then on, the rotation record must match them.
  const isOpen = !isAtLeast(operation.status.stage, 'Issuing');
  const status: KeyRotationStatus = {
    ...current,
    ...(isOpen && keysOf(context)),
    ...(stage !== operation.status.stage && { stageStartedAt: now }),
    ...(isProgress(update, before, current) && { lastProgressAt: now }),
    ...(decision.reason === 'CallFailed' && { failures: (current.failures ?? 0) + 1 }),
    ...(current.verifiedAt === undefined && {
      nodes: nodesOf({ ...context, status: current, step: current.step ?? context.step }),
    }),
  };
  if (!status.targets.includes('etcd-encryption')) return { keyRotation: status };
  const isDone = stage === 'Done';
  const { reason, message } = decision;
  return {
    keyRotation: patched(status, {
      history: historyOf(status, update),
      ...(isDone && { activeKey: status.targetKey ?? status.activeKey, targetKey: undefined }),
    }),
    conditions: [{ type: 'EtcdDataEncryptionUpToDate', status: isDone ? 'True' : 'False', reason, message }],
  };
}

/**
 * Whether this status update advances `lastProgressAt`. Waits, failed calls and repeated passes of rewriting objects do
 * not, so that an alert on a stuck rotation fires.
 */
function isProgress({ operation, stage }: StatusUpdate, before: KeyRotationStatus, after: KeyRotationStatus): boolean {
  const milestones = ({ step, applied, convergedAt, storageVerifiedAt, cleanup }: KeyRotationStatus): string =>
    [step, applied.at(-1)?.machine, convergedAt, storageVerifiedAt, cleanup?.defragmented.length].join();
  const hasRewritten = after.rewrite?.round === 1 && after.rewrite.done !== before.rewrite?.done;
  return stage !== operation.status.stage || hasRewritten || milestones(before) !== milestones(after);
}

function keysOf({ record, observation }: KeyContext): Partial<KeyRotationStatus> {
  if (record === undefined) return {};
  const { targets, serviceAccount, encryption } = record;
  const common = { targets: [...targets], ...(serviceAccount && { serviceAccount }) };
  if (encryption === undefined) return common;
  const final = finalLayout(encryption.route);
  return {
    ...common,
    activeKey: writerOf(layoutAt(encryption.route, 'Before')),
    targetKey: writerOf(final),
    resources: keyedResources(final),
    needsPatch: needsPatch(final, observation.hasAescbc),
  };
}

function writerOf(layout: EncryptionLayout): KeyIdentity {
  return identityOf(writerFor(layout, 'secrets'));
}

function nodesOf(context: KeyContext): NonNullable<KeyRotationStatus['nodes']> {
  return context.observation.machines.map(({ name }) => {
    const node = context.nodes.find((each) => each.name === name);
    if (node === undefined) return { name, state: 'Unknown' };
    if (!isAt(context, node, context.step)) return { name, state: 'Pending' };
    return { name, state: unproved(context.shared, node) === undefined ? 'Success' : 'Deploying' };
  });
}

function historyOf(
  { history, activeKey, targetKey }: KeyRotationStatus,
  { operation, decision, observation, stage, now }: StatusUpdate,
): History {
  if (targetKey === undefined) return history;
  const { name } = operation.metadata;
  const state = decision.reason === 'Abandoning' ? 'Interrupted' : stateOf(stage);
  const ending = (state === 'Completed' || state === 'Interrupted') && { endedAt: wallDate(observation) };
  const [latest, ...older] = history;
  const isOurs =
    latest?.operation === name &&
    (['provider', 'name', 'fingerprint'] as const).every((part) => latest.to[part] === targetKey[part]);
  if (isOurs) return [{ ...ending, ...latest, state }, ...older];
  const closed = history.map((entry): History[number] =>
    entry.endedAt === undefined ? { ...entry, state: 'Interrupted', endedAt: now } : entry,
  );
  const entry: History[number] = {
    operation: name,
    ...(activeKey && { from: activeKey }),
    to: targetKey,
    state,
    startedAt: now,
  };
  return [entry, ...closed].slice(0, HISTORY_LENGTH);
}

function stateOf(stage: OperationStage): History[number]['state'] {
  if (stage === 'Done') return 'Completed';
  if (isAtLeast(stage, 'Rewriting')) return 'Migrating';
  return stage === 'Issuing' ? 'WritePromote' : 'ReadOnlyDeploy';
}
