import { type Certificate, type ServiceAccountKey, writeCertificates } from '../pki/index.ts';
import { type Access, accessOf } from './access.ts';
import { blockOf } from './ca-home.ts';
import { type CurrentCa, HOMES } from './restore.ts';
import { blockOf as keyBlock, serviceAccountHome } from './targets/service-account.ts';
import { holds, withBlock, withoutBlocks } from './trust-list.ts';
import { applyEdits, type Edit } from './yaml/edits.ts';

function edited(config: string, where: string | undefined, editsOf: (access: Access) => Edit[]): string {
  // Add a missing final newline, because a YAML literal block at the end of the file needs one.
  const terminated = config.endsWith('\n') ? config : `${config}\n`;
  const edits = editsOf(accessOf(terminated, where));
  return edits.length === 0 ? config : applyEdits(terminated, edits);
}

/**
 * If the issuing CA is one of `strays` (fingerprints of CAs that are not in the bundle), makes the current CA issue
 * instead. The replaced CA stays trusted.
 */
export function demoteCas(
  config: string,
  current: readonly CurrentCa[],
  strays: readonly string[],
  where?: string,
): string {
  return edited(config, where, (access) =>
    current.flatMap(({ target, ca }) => {
      const { issuing, accepted } = HOMES[target](access) ?? {};
      const [stray] = issuing?.certificates ?? [];
      if (issuing === undefined || stray === undefined || !strays.includes(stray.fingerprint)) return [];
      if (accepted === undefined) {
        const others = issuing.certificates.filter(({ fingerprint }) => fingerprint !== ca.certificate.fingerprint);
        return issuing.set(writeCertificates([ca.certificate, ...others]), ca.key);
      }
      const arrangement = withBlock(accepted.entries, blockOf(stray), blockOf(ca.certificate));
      return [...issuing.set(ca.certificate.pem, ca.key), ...accepted.arrange(arrangement)];
    }),
  );
}

/** Makes `current` sign service-account tokens in place of `stray`, the key that signs now, which stays accepted. */
export function demoteSigner(
  config: string,
  current: ServiceAccountKey,
  stray: ServiceAccountKey,
  where?: string,
): string {
  return edited(config, where, (access) => {
    const home = serviceAccountHome(access);
    if (home?.accepted === undefined) return [];
    return [
      ...access.changes.setScalar(home.scalar, current.privateKey.expose()),
      ...home.accepted.arrange(withBlock(home.accepted.entries, keyBlock(stray), keyBlock(current))),
    ];
  });
}

/** Makes a config that trusts the current CA also trust `strays`, which are CAs that are not in the bundle. */
export function trustStrayCas(
  config: string,
  { target, ca }: CurrentCa,
  strays: readonly Certificate[],
  where?: string,
): string {
  return edited(config, where, (access) => {
    const { issuing, accepted } = HOMES[target](access) ?? {};
    const held = [issuing?.certificates.map(blockOf) ?? [], ...(accepted?.entries ?? [])];
    const missing = strays.filter(({ fingerprint }) => !holds(held, { id: fingerprint }));
    if (missing.length === 0 || !holds(held, blockOf(ca.certificate))) return [];
    if (accepted !== undefined) return accepted.arrange({ entries: accepted.entries, added: missing.map(blockOf) });
    return issuing?.set(writeCertificates([...issuing.certificates, ...missing]), ca.key) ?? [];
  });
}

/** Removes the public keys with the fingerprints in `strays` from the accepted service-account keys. */
export function dropSigners(config: string, strays: readonly string[], where?: string): string {
  return edited(config, where, (access) => {
    const { accepted } = serviceAccountHome(access) ?? {};
    const unwanted = accepted?.entries.flat().filter(({ id }) => strays.includes(id)) ?? [];
    return accepted === undefined || unwanted.length === 0
      ? []
      : accepted.arrange(withoutBlocks(accepted.entries, unwanted));
  });
}
