import { CA_TARGETS, type CaTarget } from '../../api/v1alpha1/index.ts';
import { signedBy } from '../../internal/engine/observe/machine.ts';
import { caOf, type RotationRecord, type SecretsBundle } from '../../pkg/bundle/index.ts';
import type { Certificate, CertificateAndKey, Fingerprint } from '../../pkg/pki/index.ts';

/** Whether a CA is the old or the new one in a rotation. */
export type Role = 'old' | 'new';

/** Maps CAs to the labels `old` and `new`, which a recording stores instead of fingerprints. */
export interface Roles {
  /** The CAs of a target that are known, the old one first. */
  of(target: CaTarget): readonly (readonly [Role, CertificateAndKey])[];
  /** Formats a list of CAs in order, such as `old new`. An empty list is `-`, and an unknown CA is `other`. */
  list(target: CaTarget, fingerprints: readonly Fingerprint[]): string;
  /** Returns the label, such as `old` or `new`, of the CA that signed this certificate. */
  signer(target: CaTarget, leaf: Certificate | undefined): string;
  /** Learns the new CAs from a rotation record. A later call does not replace CAs that are already known. */
  learn(record: RotationRecord): void;
}

/** Creates the mapping of CAs to `old` and `new`. The bundle's CAs are the old ones, and `learn` adds the new ones. */
export function createRoles(bundle: SecretsBundle): Roles {
  const known = new Map(
    CA_TARGETS.map((target) => [target, [['old', caOf(bundle, target)]] as [Role, CertificateAndKey][]]),
  );
  const of = (target: CaTarget): [Role, CertificateAndKey][] => known.get(target) ?? [];
  const nameOf = (target: CaTarget, is: (ca: CertificateAndKey) => boolean): string =>
    of(target).find(([, ca]) => is(ca))?.[0] ?? 'other';
  return {
    of,
    list(target, fingerprints) {
      const names = fingerprints.map((each) => nameOf(target, (ca) => ca.certificate.fingerprint === each));
      return names.join(' ') || '-';
    },
    signer: (target, leaf) => (leaf === undefined ? '-' : nameOf(target, (ca) => signedBy(leaf, ca.certificate))),
    learn(record) {
      for (const target of CA_TARGETS) {
        const next = record.targets[target];
        if (next !== undefined && of(target).length === 1) of(target).push(['new', next]);
      }
    },
  };
}
