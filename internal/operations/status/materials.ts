import { isCaTarget, TARGETS } from '../../../api/v1alpha1/index.ts';
import { caOf } from '../../../pkg/bundle/index.ts';
import type { History } from '../../rotation/history/changes.ts';
import { rotatedAt } from '../../rotation/history/order.ts';
import { type HistoryStore, readChanges, readValues } from '../../store/changes.ts';

/** The public facts about one secret. Times are ISO 8601. */
export interface Material {
  readonly target: string;
  /** Empty if unknown. */
  readonly fingerprint: string;
  /** When a rotation brought it into use. Otherwise the date of a CA's certificate. */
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

/** The keys and join secrets that these changes last brought into use, for a reader who cannot open the store. */
export function undatedMaterials(history: History): Material[] {
  return TARGETS.filter((target) => !isCaTarget(target)).map((target) => {
    const last = history.findLast((each) => each.target === target && each.completedAt !== undefined);
    return { target, fingerprint: last?.to ?? '', createdAt: last?.completedAt };
  });
}
