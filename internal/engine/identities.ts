import type { CaTarget } from '../../api/v1alpha1/index.ts';
import { caOf } from '../../pkg/bundle/index.ts';
import type { Clock } from '../../pkg/clock/index.ts';
import {
  type Certificate,
  type CertificateAndKey,
  issueLeaf,
  OWN_VALIDITY_MS,
  ownTalosProfile,
  PkiError,
} from '../../pkg/pki/index.ts';
import type { Identity } from '../../pkg/talos/index.ts';
import type { ClusterState } from './ports.ts';

/** Issues Ichor's short-lived client certificates. The simulator supplies pregenerated ones. */
export type IssueLeaf = typeof issueLeaf;

/** The client certificates with which Ichor authenticates to the nodes, issued from the CAs in the store. */
export interface Identities {
  /**
   * The Talos identities, in the order to try them. Each trusts both the old and the new CA. Every observation gets new
   * objects so that it opens new connections: an open connection is never verified again, so it does not show which
   * certificates a node accepts now.
   */
  talos(state: ClusterState, preferNew: boolean): Promise<readonly Identity[]>;
  /** Issues a leaf certificate for a probe. */
  readonly issue: IssueLeaf;
}

/**
 * Issues admin certificates from the bundle's CA and, during a rotation, from the new CA. Ichor therefore works even if
 * the talosconfig is lost or expired. The certificates are kept in memory only.
 */
export function createIdentities(clock: Clock, issue: IssueLeaf = issueLeaf): Identities {
  const issued = new Map<
    string,
    { readonly credentials: CertificateAndKey; readonly from: number; readonly renewAt: number }
  >();

  async function credentialsOf(ca: CertificateAndKey): Promise<CertificateAndKey> {
    const { fingerprint } = ca.certificate;
    const now = clock.now();
    const known = issued.get(fingerprint);
    // If the clock was set back after a certificate was issued, the nodes reject that certificate as not yet valid.
    if (known !== undefined && now >= known.from && now < known.renewAt) return known.credentials;
    const credentials = await issue(ca, ownTalosProfile({ now }));
    issued.set(fingerprint, { credentials, from: now, renewAt: now + OWN_VALIDITY_MS / 2 });
    return credentials;
  }

  return {
    issue,
    async talos(state, preferNew) {
      const authorities = talosAuthorities(state);
      const trust = authoritiesOf(state, 'talos');
      const ordered = preferNew ? [...authorities].reverse() : authorities;
      const made = await Promise.allSettled(
        ordered.map(async (ca) => ({ trust, credentials: await credentialsOf(ca) })),
      );
      const identities = made.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
      // The old CA may expire during the rotation. From Issuing on, every node accepts the new one.
      const failed = made.find((each) => each.status === 'rejected');
      if (identities.length === 0 && failed !== undefined) throw expiryError(ordered, clock.now()) ?? failed.reason;
      return identities;
    },
  };
}

function expiryError(authorities: readonly CertificateAndKey[], now: number): PkiError | undefined {
  const end = Math.max(...authorities.map(({ certificate }) => certificate.notAfter));
  if (end > now) return undefined;
  return new PkiError(
    'refused',
    `the Talos CA expired at ${new Date(end).toISOString()}, and this host's clock says ${new Date(now).toISOString()}. ` +
      'Nodes with that CA refuse every client, so Ichor cannot replace it. See "An expired CA" in docs/guides/disaster-recovery.md',
  );
}

/** The Talos CAs that may be in use, the older first. */
export function talosAuthorities(state: ClusterState): CertificateAndKey[] {
  const all = [state.previous?.talos, state.bundle.talos, state.record?.targets.talos].filter((ca) => ca !== undefined);
  const seen = new Set<string>();
  return all.filter(({ certificate }) => !seen.has(certificate.fingerprint) && seen.add(certificate.fingerprint));
}

/** Certificates of every CA of one target that may be in use, the older first. */
export function authoritiesOf(state: ClusterState, target: CaTarget): readonly Certificate[] {
  const known = authorities.get(state) ?? new Map<CaTarget, readonly Certificate[]>();
  const found = known.get(target) ?? findAuthorities(state, target);
  authorities.set(state, known.set(target, found));
  return found;
}

/** Cached per cluster state, because an observation needs the CAs for every node. */
const authorities = new WeakMap<ClusterState, Map<CaTarget, readonly Certificate[]>>();

function findAuthorities({ previous, bundle, record, lost }: ClusterState, target: CaTarget): readonly Certificate[] {
  const sources = [previous && caOf(previous, target), caOf(bundle, target), record?.targets[target]];
  const certificates = [
    ...(lost?.certificates[target] ?? []),
    ...sources.flatMap((source) => source?.certificate ?? []),
  ];
  return certificates.filter(
    (each, index) => certificates.findIndex((other) => other.fingerprint === each.fingerprint) === index,
  );
}
