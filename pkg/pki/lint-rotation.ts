import type { CaTarget } from './ca.ts';
import type { Certificate, CertificateAndKey } from './certificate.ts';
import { fieldsOf, type LintProblem, type LintRule, lintCa, problem } from './lint.ts';
import { keyFits } from './private-key.ts';

/** One CA that is to be replaced by another. */
export interface CaChange {
  readonly target: CaTarget;
  /** The CA to replace. Its key is absent if only the certificate is known. */
  readonly old: CertificateAndKey | { readonly certificate: Certificate; readonly key?: undefined };
  readonly new: CertificateAndKey;
}

/** Options for {@link lintRotation}. */
export interface LintRotationOptions {
  /** Milliseconds since the epoch. */
  readonly now: number;
  /** The clock skew allowed for a CA that is not valid yet, as in `lintCa`. */
  readonly clockSkewMs?: number;
  /** CAs of the cluster that are not rotated; the new ones must differ from them, too. */
  readonly others?: readonly { readonly name: string; readonly certificate: Certificate }[];
}

interface Named {
  readonly name: string;
  readonly certificate: Certificate;
  readonly fresh: boolean;
}

/**
 * Lists every problem with a CA rotation. Empty if there is none.
 *
 * New CAs must pass every rule. An old CA only needs a matching key, because it may be replaced for being expired or
 * weak. No new CA may share its key, serial number or fingerprint with any other CA. Old CAs may share them with each
 * other (kubeadm gives every CA the serial number 0).
 */
export function lintRotation(changes: readonly CaChange[], options: LintRotationOptions): LintProblem[] {
  const named: Named[] = [
    ...changes.map(({ target, old }) => ({ name: `the old ${target} CA`, certificate: old.certificate, fresh: false })),
    ...(options.others ?? []).map((other) => ({ ...other, fresh: false })),
    ...changes.map((change) => ({
      name: `the new ${change.target} CA`,
      certificate: change.new.certificate,
      fresh: true,
    })),
  ];
  const skew = options.clockSkewMs === undefined ? {} : { clockSkewMs: options.clockSkewMs };
  return [
    ...changes.flatMap(({ target, old }) => lintOld(`the old ${target} CA`, old)),
    ...changes.flatMap((change) =>
      lintCa(change.new, { now: options.now, name: `the new ${change.target} CA`, allowIntermediate: true, ...skew }),
    ),
    ...named.flatMap((ca, index) => (ca.fresh ? named.slice(0, index).flatMap((other) => lintPair(ca, other)) : [])),
    ...changes.flatMap(lintIdentifiers),
    ...changes.flatMap(lintSerialLength),
  ];
}

function lintOld(name: string, old: CaChange['old']): LintProblem[] {
  if (old.key === undefined || keyFits(old.certificate, old.key)) return [];
  return [problem(name, old.certificate, 'key-mismatch', 'does not match its private key')];
}

/**
 * Reports a new CA whose serial number has fewer than 64 bits. A 128-bit random serial is that short only if the random
 * generator is broken, and then the key is unsafe too.
 */
function lintSerialLength({ target, new: { certificate } }: CaChange): LintProblem[] {
  const { length } = fieldsOf(certificate).serial;
  if (length >= 8) return [];
  const found = `has a serial number of ${length * 8} bits; expected at least 64`;
  return [problem(`the new ${target} CA`, certificate, 'serial', found)];
}

function lintPair(ca: Named, other: Named): LintProblem[] {
  const found = (rule: LintRule, what: string) => [
    problem(ca.name, ca.certificate, rule, `${what} ${other.name} (${other.certificate.fingerprint})`),
  ];
  if (ca.certificate.fingerprint === other.certificate.fingerprint) return found('same-certificate', 'is the same as');
  return [
    ...(ca.certificate.publicKeyFingerprint === other.certificate.publicKeyFingerprint
      ? found('same-key', 'has the same key as')
      : []),
    ...(ca.certificate.serial === other.certificate.serial
      ? found('same-serial', `has the same serial number ${ca.certificate.serial} as`)
      : []),
  ];
}

/**
 * Requires distinct subject key identifiers if the old and new CA share a subject. OpenSSL tries only the first root
 * whose name matches the issuer and whose key identifier does not contradict the leaf's, so it could otherwise pick the
 * wrong one.
 */
function lintIdentifiers({ target, old, new: fresh }: CaChange): LintProblem[] {
  const oldFields = fieldsOf(old.certificate);
  const newFields = fieldsOf(fresh.certificate);
  if (Buffer.compare(oldFields.subject, newFields.subject) !== 0) return [];
  const report = (message: string) => [problem(`the new ${target} CA`, fresh.certificate, 'key-identifier', message)];
  const [oldId, newId] = [oldFields.subjectKeyId, newFields.subjectKeyId];
  const both = `shares its subject with the old one (${old.certificate.fingerprint})`;
  if (oldId === undefined || newId === undefined) {
    const without = newId === undefined ? 'it has' : 'the old one has';
    return report(
      `${both}, and ${without} no subject key identifier: OpenSSL could not tell them apart; issue the new CA with another subject`,
    );
  }
  return Buffer.compare(oldId, newId) === 0 ? report(`${both}, and its subject key identifier, too`) : [];
}
