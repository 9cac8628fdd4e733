import { KEY_STEPS } from '../../../api/v1alpha1/index.ts';
import { keepsKey } from '../../../api/v1alpha1/key-source.ts';
import type { BundleReplacements } from '../../../pkg/bundle/index.ts';
import {
  type Cipher,
  cipherFingerprint,
  cipherLabel,
  isLocalKey,
  layoutPatch,
} from '../../../pkg/machineconfig/index.ts';
import type { ServiceAccountKey } from '../../../pkg/pki/index.ts';
import { ciphersOf, includesCipher } from '../../rotation/keys/adopt.ts';
import { KEPT_KEYS_CHECK, PRUNED_KEYS_CHECK } from '../../rotation/keys/key-files.ts';
import { hasRemovedLeakedKeys } from '../../rotation/keys/position.ts';
import { scanCheck } from '../../rotation/keys/purged.ts';
import { writerFor } from '../../rotation/keys/resources.ts';
import { finalLayout, keysLost, layoutAt, needsPatch, type Position } from '../../rotation/keys/route.ts';
import { startOf } from '../../rotation/keys/steps.ts';
import { someNames } from '../../rotation/names.ts';
import { ENCRYPTION_PATCH_DOCUMENT, KEY_RECORD_DOCUMENT } from '../../store/index.ts';
import { keyRecordText } from '../../store/key-record.ts';
import { pruneRetiredKeys, readCurrentKeys, readRetiredKeys, retireKeys } from '../../store/retired-keys.ts';
import { EffectRefusedError } from '../act/effect-error.ts';
import { givenBundle } from '../source/bundle.ts';
import type { EffectResult } from '../track.ts';
import { dateOf, type KeyActor, nowOf, passed, routeOf, storedRecord } from './actor.ts';
import { standingScan } from './last-scan.ts';
import { createKeyMaterial } from './material.ts';
import { objectsNeeding } from './storage.ts';
import { toolsFor } from './tools.ts';

/** Stores the new keys before any node gets them. In an existing rotation record, only the encryption key changes. */
export async function writeKeyRecord(actor: KeyActor): Promise<void> {
  const { context, observed, ports } = actor;
  const { bundle } = observed.state;
  const earlier = context.record && (await storedRecord(actor));
  const tools = toolsFor(await givenBundle(actor), ports.keyTools);
  const material = await createKeyMaterial(context, bundle, earlier?.keys['service-account'], tools);
  if (earlier?.encryption !== undefined && material.encryption !== undefined) {
    await refuseIfUsed(
      actor,
      keysLost(layoutAt(earlier.encryption.route, 'Add'), layoutAt(material.encryption.route, 'Add')),
    );
  }
  const signerWasAccepted = earlier ? earlier.signerWasAccepted : isAccepted(actor, material.keys['service-account']);
  const text = keyRecordText(bundle, { ...material, signerWasAccepted }, earlier?.owner ?? actor.owner);
  await ports.store.writeDocument(KEY_RECORD_DOCUMENT, text, { create: earlier === undefined });
}

/**
 * Whether the cluster's owner has already made every control plane accept this service-account key. Throws if only some
 * accept it. A key left by a rotation whose store was lost does not count.
 */
function isAccepted({ context }: KeyActor, key: ServiceAccountKey | undefined): true | undefined {
  if (key === undefined || context.observation.store.strays?.includes(key.fingerprint)) return undefined;
  const others = context.nodes.filter(({ keys }) => !keys.value.serviceAccount?.accepted.includes(key.fingerprint));
  if (others.length === 0) return true;
  if (others.length === context.nodes.length) return undefined;
  throw new EffectRefusedError(
    `some control planes already accept the new service-account key, but not ${someNames(others.map(({ name }) => name))}. Make all of them accept it, or none`,
  );
}

/**
 * Refuses to withdraw these keys while an object in etcd needs one. Replication into a standby can put objects under a
 * key that no local API server has written with.
 */
async function refuseIfUsed(actor: KeyActor, keys: readonly Cipher[]): Promise<void> {
  const used = await objectsNeeding(actor, keys);
  if (used !== undefined) throw new EffectRefusedError(`the new key cannot be withdrawn; ${used}`);
}

/**
 * Checks that no object in etcd needs the keys that are about to be removed from the nodes. If one does, the rotation
 * goes back to rewriting objects, or blocks if it cannot go back.
 */
export async function releaseKeys(actor: KeyActor, position: Position): Promise<EffectResult> {
  const route = routeOf(actor);
  const from = position === 'Before' ? 'Add' : (KEY_STEPS[KEY_STEPS.indexOf(position) - 1] ?? position);
  const lost = keysLost(layoutAt(route, from), layoutAt(route, position));
  const last = position === 'RemoveTemporaryName' ? await standingScan(actor, 'before') : undefined;
  if (position === 'Before') {
    await refuseIfUsed(actor, lost);
  } else {
    const used = await objectsNeeding(actor, lost, last);
    if (used !== undefined && position === 'Remove' && hasRemovedLeakedKeys(actor.context)) {
      // Recovering these objects needs the old key, and a store that was restored from an older copy lacks it.
      await saveOldKeys(actor);
      return { found: used, patch: { unreadable: { time: nowOf(actor), message: used } } };
    }
    if (used !== undefined) return { found: used, patch: startOf(from) };
    await saveOldKeys(actor);
  }
  const message =
    lost.length === 0
      ? 'no encryption key is removed'
      : `etcd holds 0 objects under ${lost.map(cipherLabel).join(', ')}`;
  const scanned = passed(actor, scanCheck(position), message, {
    scannedAt: last?.time ?? nowOf(actor),
    unreadable: undefined,
  });
  const notes = position === 'Before' ? [] : await pruneOldKeys(actor);
  if (notes.length === 0) return scanned;
  const others = (scanned.patch?.evidence ?? []).filter(({ check }) => notes.every((note) => note.check !== check));
  const evidence = [...others, ...notes.map((note) => ({ ...note, time: dateOf(actor) }))];
  return { found: [message, ...notes.map((note) => note.message)].join('; '), patch: { ...scanned.patch, evidence } };
}

/** Discards retired keys if the spec asks for it. Says which, and why it kept more than was asked. */
async function pruneOldKeys({ ports, context }: KeyActor): Promise<{ check: string; message: string }[]> {
  const keep = context.spec.keepRetiredKeys;
  if (keep === undefined) return [];
  const pruned = await pruneRetiredKeys(ports.store, { keep, operation: context.observation.operation.metadata.name });
  const left = new Set((await readRetiredKeys(ports.store)).map(cipherFingerprint)).size;
  const why = `kept ${left} retired keys, not ${keep}: a key is pruned only once bundle-export has saved it and no listed backup needs it. A policy's export, or one with both --recipient and --force, does not count`;
  return [
    ...(pruned.length > 0
      ? [{ check: PRUNED_KEYS_CHECK, message: `pruned the retired keys ${someNames(pruned)}` }]
      : []),
    ...(left > keep ? [{ check: KEPT_KEYS_CHECK, message: why }] : []),
  ];
}

/** Saves the old encryption keys as retired keys, because etcd snapshots from before the rotation need them. */
async function saveOldKeys(actor: KeyActor): Promise<void> {
  const { ports, context } = actor;
  const route = routeOf(actor);
  const target = writerFor(finalLayout(route), 'secrets');
  const old = ciphersOf(layoutAt(route, 'Before'))
    .filter(isLocalKey)
    .filter((key) => !includesCipher([target], key));
  const operation = context.observation.operation.metadata.name;
  // Also retire stored keys that the nodes lack. After a restore the store has a newer key, which later backups need.
  const retired = await readRetiredKeys(ports.store);
  const known = [...route.flatMap(ciphersOf), ...retired].map(cipherFingerprint);
  const stored = await readCurrentKeys(ports.store, actor.observed.state.bundle);
  old.push(...stored.filter((key) => !known.includes(cipherFingerprint(key))));
  // If the operation keeps the current key, skip the keys that the store already has. After a restore, the nodes hold
  // keys that are already retired, and the current key under a temporary name.
  const saved = keepsKey(context.observation.operation.spec) ? [...stored, ...retired].map(cipherFingerprint) : [];
  await retireKeys(
    ports.store,
    old.filter((key) => !saved.includes(cipherFingerprint(key))),
    { now: ports.clock.now(), operation },
  );
}

/** Updates the retired keys and the config patch, and returns the keys that the bundle lacks. Safe to repeat. */
export async function saveKeys(actor: KeyActor): Promise<BundleReplacements> {
  const { store } = actor.ports;
  const { bundle } = actor.observed.state;
  const { keys, encryption, bundleReplaced } = await storedRecord(actor);
  if (encryption !== undefined) {
    await saveOldKeys(actor);
    const layout = finalLayout(encryption.route);
    const hasAescbc = keys['etcd-encryption']?.provider === 'aescbc';
    if (needsPatch(layout, hasAescbc)) await store.writeDocument(ENCRYPTION_PATCH_DOCUMENT, layoutPatch(layout));
    else await store.removeDocument(ENCRYPTION_PATCH_DOCUMENT);
  }
  if (bundleReplaced) return {};
  // A supplied key may be the one that the bundle has already.
  const { 'etcd-encryption': key, ...others } = keys;
  const isHeld = [bundle.secretboxEncryptionSecret, bundle.aescbcEncryptionSecret].some(
    (held) => held && key?.secret.equals(held),
  );
  return isHeld ? others : keys;
}
