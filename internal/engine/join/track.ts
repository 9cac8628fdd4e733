import { JoinRotationStatus, type JoinTarget } from '../../../api/v1alpha1/index.ts';
import {
  createJoinRotationRecord,
  type JoinRotationRecord,
  joinRecordStanding,
  joinSecretsOf,
  writeJoinRotationRecord,
} from '../../../pkg/bundle/index.ts';
import { createBootstrapSecret, deleteBootstrapSecret } from '../../../pkg/kube/index.ts';
import { pickJoinSecrets } from '../../../pkg/pki/index.ts';
import { joinTargets, recordOf } from '../../rotation/join/state.ts';
import { retireBackupKey } from '../../store/backup-keys.ts';
import { JOIN_RECORD_DOCUMENT } from '../../store/index.ts';
import { readJoinRecord } from '../../store/join-record.ts';
import type { Actor } from '../act/actor.ts';
import { EffectRefusedError } from '../act/effect-error.ts';
import { refuseOldToken } from '../act/guard.ts';
import { revokeStrayTokens } from '../lost-rotation.ts';
import { givenBundle } from '../source/bundle.ts';
import { type EngineTrack, partOf, patched } from '../track.ts';
import { observeJoin } from './observe.ts';
import { JOIN_TOOLS } from './tools.ts';

/** The part of the engine that rotates the two join tokens and the cluster identity. */
export const joinTrack: EngineTrack = {
  readsWorkers: true,
  observe: observeJoin,
  async renderer(actor, { join }) {
    if (join === undefined) return undefined;
    const secrets = pickJoinSecrets((await storedRecord(actor)).new, join);
    return (config, { where }) => (actor.ports.joinTools ?? JOIN_TOOLS).render(config, secrets, where);
  },
  async replacements(actor) {
    const { bundle } = actor.observed.state;
    const record = await storedRecord(actor);
    if (!Object.values(joinRecordStanding(record, bundle)).includes('pending')) return {};
    // Existing backups and archives are encrypted with a key that derives from the cluster secret.
    await retireBackupKey(actor.ports.store, bundle);
    return { join: record.new };
  },
  async removeRecord({ ports, observed }, end) {
    // Archive or remove the previous bundle on an abort too, because an abort may write new join secrets to the bundle.
    if (end === 'abandon') await ports.store.settlePrevious(observed.observation.operation.spec.previousBundle);
    // Remove the rotation record only if it was readable. A damaged one may hold the only copy of a secret in use.
    if (recordOf(observed) !== undefined) await ports.store.removeDocument(JOIN_RECORD_DOCUMENT);
  },
  report({ operation, observation, patch }) {
    const current = operation.status.joinRotation ?? { secrets: [] };
    const record = recordOf({ observation });
    // The secrets are pinned in the status at the start, so that a record with other secrets is detected later.
    const secrets = joinTargets(observation).flatMap((name) => {
      const [old, next] = [record?.old[name], record?.new[name]];
      return old === undefined || next === undefined ? [] : [{ name, old, new: next }];
    });
    const isOpen = current.secrets.length === 0 || (operation.status.stage === 'Pending' && record !== undefined);
    return { joinRotation: patched(isOpen ? { ...current, secrets } : current, partOf(patch, JoinRotationStatus)) };
  },
};

/** Stores the new join secrets before any node gets them. */
export async function writeJoinRecord(
  { ports, observed, owner }: Actor,
  targets: readonly JoinTarget[],
): Promise<void> {
  const given = await givenBundle({ ports, observed });
  const next = given
    ? pickJoinSecrets(joinSecretsOf(given), targets)
    : (ports.joinTools ?? JOIN_TOOLS).newSecrets(targets);
  const record = createJoinRotationRecord(observed.state.bundle, next, { operation: owner });
  await ports.store.writeDocument(JOIN_RECORD_DOCUMENT, writeJoinRotationRecord(record), { create: true });
}

/** Deletes the Secret that makes the old bootstrap token valid. Safe to repeat. */
export async function revokeBootstrapToken(actor: Actor): Promise<void> {
  const { bootstrapToken } = (await storedRecord(actor)).old;
  if (bootstrapToken === undefined) return;
  const planes = actor.observed.machines.filter(({ role }) => role === 'controlplane');
  await actor.session.anyKube(planes, (client) => deleteBootstrapSecret(client, bootstrapToken));
  await revokeStrayTokens(actor);
}

/** Creates the Secret that makes the new bootstrap token valid. Safe to repeat. */
export async function grantBootstrapToken(actor: Actor): Promise<void> {
  const { bootstrapToken } = (await storedRecord(actor)).new;
  if (bootstrapToken === undefined) return;
  await refuseOldToken(actor, bootstrapToken);
  const planes = actor.observed.machines.filter(({ role }) => role === 'controlplane');
  await actor.session.anyKube(planes, (client) => createBootstrapSecret(client, bootstrapToken));
}

async function storedRecord({ ports, observed }: Actor): Promise<JoinRotationRecord> {
  const record = await readJoinRecord(ports.store, observed.state.bundle);
  if (record === undefined) throw new EffectRefusedError(`${JOIN_RECORD_DOCUMENT} is missing; nothing was changed`);
  return record;
}
