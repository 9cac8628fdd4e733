import { hash } from 'node:crypto';
import { hostname } from 'node:os';
import {
  createLease,
  deleteLease,
  isKubeError,
  type KubeClient,
  type Lease,
  readLease,
  updateLease,
} from '../../pkg/kube/index.ts';
import type { EngineStore } from '../engine/index.ts';
import { readChanges } from '../store/changes.ts';
import type { ClusterStore } from '../store/index.ts';
import { readRecordOwner } from '../store/key-record.ts';
import type { KubernetesStore } from '../store/kubernetes/index.ts';
import { annotationsOf, type ClaimNote, noteIn } from './claim-note.ts';

/**
 * The claim: a Lease that prevents concurrent rotations. It is in the rotated cluster itself, the only place that every
 * cluster directory and controller sees.
 */
export const CLAIM = { namespace: 'kube-system', name: 'ichor-rotation' };

/** After this long without a renewal, the holder counts as stopped. */
export const CLAIM_MS = 75_000;

/** The owner name that all cluster directories use in the Lease. `Claimant.copy` tells the directories apart. */
export const DIRECTORY_OWNER = 'directory';

/** The owner name under which a store claims the cluster. */
export async function ownerOf(store: ClusterStore | KubernetesStore): Promise<string> {
  if (!('readCluster' in store)) return DIRECTORY_OWNER;
  const { metadata } = await store.readCluster();
  return `TalosCluster/${metadata.namespace}/${metadata.name}@${metadata.uid}`;
}

const CALL = { deadlineMs: 5_000 };

export interface Claimant {
  /** `DIRECTORY_OWNER`, or the TalosCluster. No spaces. */
  readonly owner: string;
  /** The uid of the operation that generated the new keys. */
  readonly rotation: string;
  /** A digest of the directory's host and path. The claims of earlier releases have none. */
  readonly copy?: string | undefined;
  /** The uids of unfinished rotations whose store was lost, and which this directory was imported to replace. */
  readonly replaces?: readonly string[] | undefined;
  /** The uids of the operations that this store's history shows to have ended. */
  readonly ended?: readonly string[] | undefined;
  /** Whether the operation responds to a leak. If so, an attacker may have written the existing claim. */
  readonly isAfterLeak?: boolean;
}

type Held = Pick<Lease, 'holder' | 'renewedAt' | 'annotations'>;

/** The identity with which this store claims the cluster for the named operation. */
export async function claimantOf(store: EngineStore, owner: string, name: string | undefined): Promise<Claimant> {
  const { record, lost } = await store.readState();
  const operation = name === undefined ? undefined : await store.readOperation(name);
  const rotation = record?.operation ?? (await readRecordOwner(store)) ?? operation?.metadata.uid ?? name;
  const isAfterLeak = operation?.spec.rotation?.compromised === true;
  const place = owner === DIRECTORY_OWNER ? store.directory : undefined;
  const copy = place && hash('sha256', `${hostname()} ${place}`).slice(0, 12);
  const changes = await readChanges(store, 'without-archive');
  const ended = changes.flatMap(({ uid, outcome, completedAt }) =>
    uid !== undefined && (outcome === 'abandoned' || completedAt !== undefined) ? uid : [],
  );
  return { owner, rotation: rotation ?? '', copy, replaces: lost?.owners, ended, ...(isAfterLeak && { isAfterLeak }) };
}

/** The claimant that holds a Lease, if any. */
export function holderOf(held: Pick<Lease, 'holder'> | undefined): Claimant | undefined {
  const [owner, rotation = '', copy] = held?.holder.split(' ') ?? [];
  return owner ? { owner, rotation, copy } : undefined;
}

/** Whether the holder may still be running. */
export function isRenewed(held: Pick<Lease, 'renewedAt'> | undefined, now: number): boolean {
  return now - (held?.renewedAt ?? 0) < CLAIM_MS;
}

/** Whether the Lease belongs to an operation that has ended, as when an etcd restore brings an old Lease back. */
export function isOver(held: Pick<Lease, 'annotations'>, { ended = [] }: Claimant): boolean {
  return ended.includes(noteIn(held)?.owners.at(-1) ?? '');
}

function isOwn(holder: Claimant, claimant: Claimant): boolean {
  if (holder.owner !== claimant.owner) return false;
  if (holder.owner !== DIRECTORY_OWNER) return true;
  return holder.copy === undefined ? holder.rotation === claimant.rotation : holder.copy === claimant.copy;
}

/**
 * Whether the claimant may take over an expired Lease. A stopped rotation still blocks others, since its keys are on
 * the nodes. A directory may take over if it has the same keys or was imported to replace that rotation. A controller
 * does not take the same rotation over from a directory.
 */
function mayTakeOver(held: Held, holder: Claimant, claimant: Claimant): boolean {
  if (holder.rotation === claimant.rotation)
    return holder.owner !== DIRECTORY_OWNER || claimant.owner === DIRECTORY_OWNER;
  // After a leak, the Lease may be forged. The gates still refuse nodes that hold another rotation's secrets.
  if (claimant.isAfterLeak || claimant.replaces?.includes(holder.rotation) || isOver(held, claimant)) return true;
  // Let the same owner take over a Lease that lists no targets. It is from a repair, which has no keys of its own, or
  // from an earlier release, which let any directory take over from another.
  return holder.owner === claimant.owner && !noteIn(held)?.targets.length;
}

/** Why the claimant may not take the rotation Lease, or `undefined` if it may. */
export function claimRefusal(held: Held | undefined, claimant: Claimant, now: number): string | undefined {
  const holder = holderOf(held);
  if (held === undefined || holder === undefined || isOwn(holder, claimant)) return undefined;
  const directory = claimant.owner === DIRECTORY_OWNER ? 'another cluster directory' : 'a cluster directory';
  const who = holder.owner === DIRECTORY_OWNER ? directory : `the controller (${holder.owner.replace(/@.*/, '')})`;
  const isPostdated = claimant.isAfterLeak && (held.renewedAt ?? 0) > now + CLAIM_MS;
  if (isRenewed(held, now) && !isPostdated) return `this cluster is being rotated from ${who}. Wait for that operation`;
  if (mayTakeOver(held, holder, claimant)) return undefined;
  return (
    `this cluster has an unfinished rotation from ${who}. Finish or abort it there. ` +
    'If its keys are lost, run: ichor cluster import --dir NEW_DIRECTORY'
  );
}

/** The Lease, if there is one. */
export function readClaim(client: KubeClient): Promise<Lease | undefined> {
  return readLease(client, CLAIM, CALL);
}

/** Takes or renews the claim, or returns why not. */
export async function takeClaim(
  client: KubeClient,
  claimant: Claimant,
  now: number,
  note?: ClaimNote,
): Promise<string | undefined> {
  const held = await readClaim(client);
  const refusal = claimRefusal(held, claimant, now);
  if (refusal !== undefined) return refusal;
  const spec = {
    holder: [claimant.owner, claimant.rotation, claimant.copy].filter(Boolean).join(' '),
    durationMs: CLAIM_MS,
    acquiredAt: held?.acquiredAt ?? now,
    renewedAt: now,
    transitions: 0,
    ...(note && { annotations: annotationsOf(note) }),
  };
  try {
    await (held ? updateLease(client, held, spec, CALL) : createLease(client, CLAIM, spec, CALL));
    return undefined;
  } catch (error) {
    if (!isKubeError(error, 'conflict', 'already-exists')) throw error;
    return claimRefusal(await readClaim(client), claimant, now);
  }
}

/** Releases the claim, unless it belongs to another owner, or to another rotation from another directory. */
export async function releaseClaim(client: KubeClient, claimant: Claimant): Promise<void> {
  const held = await readClaim(client);
  const holder = holderOf(held);
  if (held === undefined || holder?.owner !== claimant.owner) return;
  if (isOwn(holder, claimant) || holder.rotation === claimant.rotation) await deleteLease(client, held, CALL);
}
