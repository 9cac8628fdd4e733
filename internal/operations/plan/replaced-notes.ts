import { CA_TARGETS, isCaTarget, type Target } from '../../../api/v1alpha1/index.ts';
import { caOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { isIntermediate } from '../../../pkg/pki/index.ts';
import { printable } from '../../rotation/clients/printable.ts';
import { type Draft, type Note, notes } from '../../rotation/notes.ts';

const KEY_PAIRS = [...CA_TARGETS, 'service-account'] as const;

/**
 * Warns if an intermediate CA is replaced by a CA from another issuer, or if a replaced key stays in use because it is
 * shared. `source` is the `--to` bundle.
 */
export function replacedNotes(bundle: SecretsBundle, targets: readonly Target[], source?: SecretsBundle): Note[] {
  return notes('risk', ...lostIssuers(bundle, targets, source), ...sharedKeys(bundle, targets));
}

function lostIssuers(bundle: SecretsBundle, targets: readonly Target[], source: SecretsBundle | undefined): Draft[] {
  return targets.filter(isCaTarget).map((target): Draft => {
    const [old, next] = [caOf(bundle, target).certificate, source && caOf(source, target).certificate];
    if (!isIntermediate(old) || next?.issuer === old.issuer) return false;
    const successor = next && isIntermediate(next) ? `issued by ${printable(next.issuer)}` : 'self-signed';
    const text = `The ${target} CA is an intermediate of ${printable(old.issuer)}, and the new one is ${successor}. Clients that trust only that issuer will reject the cluster's certificates from Issuing on.`;
    // Do not suggest a new intermediate for the aggregator CA, where Ichor refuses one, or if `--to` is already set.
    if (target === 'kubernetes-aggregator' || source !== undefined) return text;
    return [
      text,
      'To keep the issuer, put a new intermediate into a copy of the bundle, and pass that to ichor cluster rotate --to.',
    ];
  });
}

function sharedKeys(bundle: SecretsBundle, targets: readonly Target[]): Draft[] {
  const keyOf = (target: (typeof KEY_PAIRS)[number]): string =>
    isCaTarget(target) ? caOf(bundle, target).certificate.publicKeyFingerprint : bundle.serviceAccount.fingerprint;
  return [...Map.groupBy(KEY_PAIRS, keyOf).values()].map((sharing): Draft => {
    const replaced = sharing.filter((target) => targets.includes(target));
    const kept = sharing.filter((target) => !targets.includes(target));
    if (replaced.length === 0 || kept.length === 0) return false;
    return [
      `The old private key of ${replaced.join(', ')} stays in use, because it is also the key of ${kept.join(', ')}. Whoever has it keeps that access.`,
      `To retire it, also run ichor cluster rotate --only ${kept.join(',')}.`,
    ];
  });
}
