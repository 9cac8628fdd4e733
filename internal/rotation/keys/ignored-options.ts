import type { KeyRotationSpec } from '../../../api/v1alpha1/index.ts';
import { type EncryptionLayout, isLocalKey } from '../../../pkg/machineconfig/index.ts';
import { includesCipher } from './adopt.ts';
import type { KeyContext } from './context.ts';
import { ciphersFor } from './resources.ts';
import { TARGET_FIELDS } from './targets.ts';

/** A warning for each option of the spec that will have no effect, or only a partial one. */
export function ignoredOptions(
  { spec, targets, observation }: KeyContext,
  { before, final }: { readonly before: EncryptionLayout; readonly final: EncryptionLayout },
): (string | false)[] {
  // After a leak, `oldTokens` is set whether or not it was requested.
  const isRequested = (field: keyof KeyRotationSpec): boolean =>
    Boolean(spec[field]) && !(field === 'oldTokens' && observation.operation.spec.rotation?.compromised);
  const unselected = Object.entries(TARGET_FIELDS)
    .filter(([target]) => !targets.some((each) => each === target))
    .map(([target, fields]) => ({ target, fields: fields.filter(isRequested) }))
    .filter(({ fields }) => fields.length > 0);
  const strangers = (spec.retiredNodes ?? []).filter((node) => !observation.machines.some(({ name }) => name === node));
  const kept = ciphersFor(before, 'secrets').filter(
    (cipher) => isLocalKey(cipher) && includesCipher(ciphersFor(final, 'secrets'), cipher),
  );
  return [
    ...unselected.map(
      ({ target, fields }) => `The ${target} key is not rotated, so Ichor ignores ${fields.join(', ')}.`,
    ),
    strangers.length > 0 && `retiredNodes names no control plane of this cluster: ${strangers.join(', ')}.`,
    spec.rewrite?.backend === 'StorageVersionMigration' &&
      spec.rewrite.perSecond !== undefined &&
      'The rate limit does not apply to a StorageVersionMigration.',
    final.length > 0 &&
      (spec.retainKeys ?? 0) > 0 &&
      kept.length === 0 &&
      "No old key is retained. Ichor can retain only a local key whose name differs from the new key's.",
  ];
}
