import { keyFault, keyFits, parseCertificates, parsePrivateKey } from '../pki/index.ts';
import type { SecretsBundle } from './bundle.ts';
import { type BundleTarget, differingTargets } from './difference.ts';
import { BundleError } from './error.ts';
import { type PlacedPem, placed } from './material.ts';

/** The PEM fields of one secret as its file has them. The parsed bundle leaves out whatever Go skips. */
export interface WrittenPems {
  readonly target: BundleTarget;
  readonly certificate?: PlacedPem;
  readonly key: PlacedPem;
}

/**
 * Checks the PEM fields of a bundle to rotate to. Its owner generates configs from that file, and talosctl copies each
 * field whole. So a new secret holds no other block, and no certificate field holds a key, even if its CA stays.
 * Errors: {@link BundleError} `malformed`.
 */
export function checkNewPems(current: SecretsBundle, next: SecretsBundle, written: readonly WrittenPems[]): void {
  const differing = differingTargets(current, next);
  for (const pems of written) {
    if (pems.certificate?.pem.includes('PRIVATE KEY-')) {
      const problem =
        "holds a private key, which talosctl gen config can copy into every worker's config. Keep only the certificate in this field";
      throw new BundleError('malformed', pems.certificate.at, problem);
    }
    if (differing.includes(pems.target)) checkStrictly(pems);
  }
}

function checkStrictly({ certificate, key }: WrittenPems): void {
  const [parsed] = certificate ? placed(certificate.at, () => parseCertificates(certificate.pem)) : [];
  const privateKey = placed(key.at, () => parsePrivateKey(key.pem));
  if (parsed !== undefined && !keyFits(parsed, privateKey))
    throw new BundleError('malformed', key.at, keyFault(privateKey) ?? 'does not match the certificate');
}
