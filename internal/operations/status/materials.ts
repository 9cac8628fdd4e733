import { isCaTarget, TARGETS } from '../../../api/v1alpha1/index.ts';
import type { TalosClusterStatus } from '../../../api/v1alpha1/resources/index.ts';
import { caOf } from '../../../pkg/bundle/index.ts';
import { rotatedAt } from '../../rotation/history/order.ts';
import { type HistoryStore, readChanges, readValues } from '../../store/changes.ts';

/** The public facts about one secret. Times are ISO 8601. */
export interface Material {
  readonly target: string;
  /** Empty if unknown. */
  readonly fingerprint: string;
  /** When a rotation brought the secret into use. For a CA that was never rotated, its certificate's `notBefore`. */
  readonly createdAt: string | undefined;
  readonly expiresAt?: string;
}

/** The nine secrets of a store. */
export async function readMaterials(store: HistoryStore): Promise<Material[]> {
  const { bundle } = await store.readState();
  const [history, values] = [await readChanges(store, 'without-archive'), await readValues(store, bundle)];
  return TARGETS.map((target): Material => {
    const fingerprint = values[target] ?? '';
    const createdAt = rotatedAt(history, target, fingerprint);
    if (!isCaTarget(target)) return { target, fingerprint, createdAt };
    const { notBefore, notAfter } = caOf(bundle, target).certificate;
    const [issuedAt, expiresAt] = [new Date(notBefore).toISOString(), new Date(notAfter).toISOString()];
    return { target, fingerprint, createdAt: createdAt ?? issuedAt, expiresAt };
  });
}

/**
 * The nine secrets from a TalosCluster's status, for a user who cannot open the store. Empty until the controller has
 * read the bundle.
 */
export function materialsIn(status: TalosClusterStatus | undefined): Material[] {
  if (status === undefined || status.certificates.length === 0) return [];
  return TARGETS.map((target) => {
    const [ca, rotated] = [
      status.certificates.find(({ name }) => name === target),
      status.rotated?.find(({ name }) => name === target),
    ];
    const fingerprint = (ca ?? rotated)?.fingerprint ?? '';
    return { target, fingerprint, createdAt: rotated?.at ?? ca?.notBefore, ...(ca && { expiresAt: ca.notAfter }) };
  });
}

/** How long before a CA expires Ichor advises its rotation. */
export const WARNING_DAYS = 90;
