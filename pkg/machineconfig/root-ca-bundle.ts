import { X509Certificate } from 'node:crypto';
import { isScalar } from 'yaml';
import { type Certificate, scanCertificatesInUse } from '../pki/index.ts';
import type { Access } from './access.ts';
import type { CaHome } from './ca-home.ts';
import { MachineConfigError } from './error.ts';
import { isNull, pairOf } from './yaml/nodes.ts';
import { documentOf } from './yaml/parse.ts';

// From Talos 1.15, this field replaces the CA that pods get. A config is invalid unless it verifies the issuing CA.

const FIELD = 'KubeAPIServerCAConfig.rootCABundle';

const PROBLEM =
  'is set, and Ichor cannot replace the chain in it. To rotate the Kubernetes CA, remove that field from every config first. Set it again afterwards if the new CA is an intermediate';

/** Why the Kubernetes CA of this config cannot be rotated, if it has `rootCABundle`. */
export function rootCaBundleProblem(access: Access): string | undefined {
  return textOf(access) === undefined ? undefined : `${FIELD} ${PROBLEM}`;
}

/**
 * Refuses to move the issuing CA out from under `rootCABundle`, which may have been set after the start. The way back to
 * a CA that it verifies stays open, and so an abort does.
 */
export function keepingRootCaBundle(access: Access, home: CaHome): CaHome {
  const { issuing } = home;
  const text = textOf(access);
  if (issuing === undefined || text === undefined) return home;
  const isCovered = ([ca]: readonly Certificate[]): boolean =>
    ca !== undefined && scanCertificatesInUse(text).certificates.some((each) => vouchesFor(each, ca));
  const set: typeof issuing.set = (pem, key) => {
    if (isCovered(issuing.certificates) && !isCovered(scanCertificatesInUse(pem).certificates))
      throw new MachineConfigError('bad-value', PROBLEM, { where: access.config.where, field: FIELD });
    return issuing.set(pem, key);
  };
  return { ...home, issuing: { ...issuing, set } };
}

function vouchesFor(listed: Certificate, ca: Certificate): boolean {
  return (
    listed.fingerprint === ca.fingerprint ||
    new X509Certificate(ca.der).verify(new X509Certificate(listed.der).publicKey)
  );
}

/** The field's text. It is empty for a value that is set in another way, such as by an alias. */
function textOf(access: Access): string | undefined {
  const document = documentOf(access.config, 'KubeAPIServerCAConfig');
  const value = (document && pairOf(document.map, 'rootCABundle')?.value) ?? null;
  if (isNull(value)) return undefined;
  return isScalar(value) ? String(value.value) || undefined : '';
}
