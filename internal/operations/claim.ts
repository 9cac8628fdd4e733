import type { TalosCluster } from '../../api/v1alpha1/resources/index.ts';
import {
  createLease,
  deleteLease,
  isKubeError,
  type KubeClient,
  type Lease,
  readLease,
  updateLease,
} from '../../pkg/kube/index.ts';

/** A Lease in the rotated cluster itself: the only place that a directory and a controller both see. */
export const CLAIM = { namespace: 'kube-system', name: 'ichor-rotation' };

/** After this long without a renewal, the holder counts as stopped. */
export const CLAIM_MS = 75_000;

/** All directories are one owner, because a directory may move between paths and hosts. Its own lock protects it. */
export const DIRECTORY_OWNER = 'directory';

/** The owner that stands for a registered cluster. */
export function controllerOwner({ metadata }: TalosCluster): string {
  return `TalosCluster/${metadata.namespace}/${metadata.name}@${metadata.uid}`;
}

const CALL = { deadlineMs: 5_000 };

export interface Claimant {
  /** `DIRECTORY_OWNER`, or the TalosCluster. No spaces. */
  readonly owner: string;
  /** The uid of the operation that generated the new keys. */
  readonly rotation: string;
}

/**
 * Why the claimant may not take the claim. A stopped rotation still excludes others, since its keys are on the nodes.
 * Only an owner with the same keys may continue it, and a controller never takes it back from a directory.
 */
export function claimRefusal(
  held: Pick<Lease, 'holder' | 'renewedAt'> | undefined,
  claimant: Claimant,
  now: number,
): string | undefined {
  const [owner, rotation] = held?.holder.split(' ') ?? [];
  if (!owner || owner === claimant.owner) return undefined;
  const who = owner === DIRECTORY_OWNER ? 'a cluster directory' : `the controller (${owner.replace(/@.*/, '')})`;
  if (now - (held?.renewedAt ?? 0) < CLAIM_MS)
    return `this cluster is being rotated from ${who}. Wait for that operation`;
  if (rotation === claimant.rotation && owner !== DIRECTORY_OWNER) return undefined;
  return (
    `this cluster has an unfinished rotation from ${who}. Finish or delete it there. ` +
    `If it no longer exists, run: kubectl -n ${CLAIM.namespace} delete lease ${CLAIM.name}`
  );
}

/** Describes another owner's unfinished rotation, if there is one. */
export async function foreignClaim(client: KubeClient, owner: string, now: number): Promise<string | undefined> {
  return claimRefusal(await readLease(client, CLAIM, CALL), { owner, rotation: '' }, now);
}

/** Takes or renews the claim, or returns why not. */
export async function takeClaim(client: KubeClient, claimant: Claimant, now: number): Promise<string | undefined> {
  const held = await readLease(client, CLAIM, CALL);
  const refusal = claimRefusal(held, claimant, now);
  if (refusal !== undefined) return refusal;
  const holder = `${claimant.owner} ${claimant.rotation}`;
  const spec = { holder, durationMs: CLAIM_MS, acquiredAt: held?.acquiredAt ?? now, renewedAt: now, transitions: 0 };
  try {
    await (held ? updateLease(client, held, spec, CALL) : createLease(client, CLAIM, spec, CALL));
    return undefined;
  } catch (error) {
    if (!isKubeError(error, 'conflict', 'already-exists')) throw error;
    return claimRefusal(await readLease(client, CLAIM, CALL), claimant, now);
  }
}

/** Leaves another owner's claim alone. */
export async function releaseClaim(client: KubeClient, owner: string): Promise<void> {
  const held = await readLease(client, CLAIM, CALL);
  if (held?.holder.startsWith(`${owner} `)) await deleteLease(client, held, CALL);
}
