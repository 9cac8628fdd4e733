import { isCaTarget, TARGETS, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { keepsKey } from '../../../api/v1alpha1/key-source.ts';
import { caOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { secretsInBundle } from '../../engine/leaks/held.ts';
import { replacementsOf } from '../../rotation/history/changes.ts';

/** The public facts about one secret. Times are ISO 8601. */
export interface Material {
  readonly target: string;
  /** Empty if unknown. */
  readonly fingerprint: string;
  readonly createdAt: string | undefined;
  readonly expiresAt?: string;
}

/** The nine secrets of a bundle. */
export function materialsOf(bundle: SecretsBundle, operations: readonly TalosOperation[]): Material[] {
  const cas = TARGETS.filter(isCaTarget).map((target) => {
    const { fingerprint, notBefore, notAfter } = caOf(bundle, target).certificate;
    return {
      target,
      fingerprint,
      createdAt: new Date(notBefore).toISOString(),
      expiresAt: new Date(notAfter).toISOString(),
    };
  });
  const held = secretsInBundle(bundle);
  const others = undatedMaterials(operations).map((last) => {
    const fingerprint = held.find(({ target }) => target === last.target)?.fingerprint ?? '';
    // The key that encrypts may be in a KMS or a patch, and so not in the bundle.
    const isCurrent =
      last.fingerprint === fingerprint || (last.target === 'etcd-encryption' && last.fingerprint !== '');
    return isCurrent ? last : { target: last.target, fingerprint, createdAt: undefined };
  });
  return [...cas, ...others];
}

/** Keys and join secrets carry no date, so each is as old as the last operation that replaced it. */
export function undatedMaterials(operations: readonly TalosOperation[]): Material[] {
  const completed = operations
    .filter(({ status }) => status.completedAt !== undefined)
    .sort((a, b) => Date.parse(a.status.completedAt ?? '') - Date.parse(b.status.completedAt ?? ''));
  return TARGETS.filter((target) => !isCaTarget(target)).map((target) => {
    const last = completed.findLast(
      (operation) => targetsOfOperation(operation).includes(target) && !keepsKey(operation.spec),
    );
    const replaced = last && replacementsOf(last).find((each) => each.target === target);
    return { target, fingerprint: replaced?.new ?? '', createdAt: last?.status.completedAt };
  });
}
