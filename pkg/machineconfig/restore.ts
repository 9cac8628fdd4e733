import { type CertificateAndKey, type ServiceAccountKey, writeCertificates } from '../pki/index.ts';
import { type Access, accessOf } from './access.ts';
import { blockOf, type CaHome } from './ca-home.ts';
import { MachineConfigError } from './error.ts';
import type { CaTargetName } from './model.ts';
import { refuseProblems } from './problems.ts';
import type { RenderOptions } from './render.ts';
import { legacyShape } from './shapes/legacy.ts';
import { typedShape } from './shapes/typed.ts';
import { etcdHome } from './targets/etcd.ts';
import { kubernetesHome } from './targets/kubernetes.ts';
import { aggregatorHome } from './targets/kubernetes-aggregator.ts';
import { serviceAccountHome } from './targets/service-account.ts';
import { talosHome } from './targets/talos.ts';
import { holds } from './trust-list.ts';
import { parseTalosVersion } from './version.ts';
import { applyEdits, type Edit } from './yaml/edits.ts';

/** The CA that a config should use for one target. */
export interface CurrentCa {
  readonly target: CaTargetName;
  readonly ca: CertificateAndKey;
}

/** Where each CA is in a config. */
export const HOMES: Readonly<Record<CaTargetName, (access: Access) => CaHome | undefined>> = {
  talos: talosHome,
  kubernetes: kubernetesHome,
  'kubernetes-aggregator': aggregatorHome,
  etcd: etcdHome,
};

/**
 * Removes the CAs with the `revoked` fingerprints from a config. If one was the issuing CA, the current CA replaces it.
 * CAs that the user added, and all other fields, stay. Unlike in a rotation, old and new are never trusted together.
 *
 * @throws {MachineConfigError} `foreign-edit` if a revoked CA shares its field with an unknown issuing CA.
 */
export function restoreCas(
  config: string,
  current: readonly CurrentCa[],
  revoked: readonly string[],
  { talosVersion, where }: RenderOptions,
): string {
  const editsFor = (text: string): Edit[] => {
    const access = accessOf(text, where);
    refuseProblems(access, parseTalosVersion(talosVersion, where));
    return current.flatMap((each) => restoreOne(access, each, revoked));
  };
  // Add a missing final newline, because a YAML literal block at the end of the file needs one.
  const terminated = config.endsWith('\n') ? config : `${config}\n`;
  const edits = editsFor(terminated);
  if (edits.length === 0) return config;
  const restored = applyEdits(terminated, edits);
  if (editsFor(restored).length > 0) throw new Error('a revoked CA is still in the config; this is a bug in Ichor');
  return restored;
}

/**
 * Makes `key` the one that signs a control plane's tokens, in either config shape and with no overlap. Accepted public
 * keys stay.
 *
 * @throws {MachineConfigError} if the config has no service-account key.
 */
export function setSigner(config: string, key: ServiceAccountKey, { talosVersion, where }: RenderOptions): string {
  const terminated = config.endsWith('\n') ? config : `${config}\n`;
  const access = accessOf(terminated, where);
  refuseProblems(access, parseTalosVersion(talosVersion, where));
  const home = serviceAccountHome(access);
  if (home === undefined) throw new MachineConfigError('missing-value', 'no service-account key is set', { where });
  if (home.issuer === key.fingerprint) return config;
  const value = (home.shape === 'typed' ? typedShape : legacyShape).write(key.privateKey.expose());
  const written = applyEdits(terminated, access.changes.setScalar(home.scalar, value));
  if (serviceAccountHome(accessOf(written, where))?.issuer === key.fingerprint) return written;
  throw new Error('the service-account key is not in the config; this is a bug in Ichor');
}

function restoreOne(access: Access, { target, ca }: CurrentCa, revoked: readonly string[]): Edit[] {
  const { path, issuing, accepted } = HOMES[target](access) ?? {};
  const block = blockOf(ca.certificate);
  const edits: Edit[] = [];
  if (issuing?.certificates.some(({ fingerprint }) => revoked.includes(fingerprint))) {
    const others = issuing.certificates.filter(({ fingerprint }) => ![...revoked, block.id].includes(fingerprint));
    if (others[0] === issuing.certificates[0]) {
      const place = { where: access.config.where, field: path };
      throw new MachineConfigError('foreign-edit', 'the issuing CA is not one that this cluster has had', place);
    }
    edits.push(...issuing.set(writeCertificates([ca.certificate, ...others]), ca.key));
  }
  // If the current CA was just restored as the issuing CA, also remove its now redundant entry in `acceptedCAs`.
  const unwanted = edits.length > 0 ? [...revoked, block.id] : revoked;
  if (accepted !== undefined && unwanted.some((id) => holds(accepted.entries, { id }))) {
    // A worker's CA document has no issuing CA. If its list lacks the current CA, that replaces the first revoked CA.
    const missing = issuing === undefined && !holds(accepted.entries, block) ? [block] : [];
    const entries = accepted.entries.map((entry) =>
      entry.flatMap((each) => (unwanted.includes(each.id) ? missing.splice(0) : [each])),
    );
    edits.push(...accepted.arrange({ entries, added: [] }));
  }
  return edits;
}
