import { hash } from 'node:crypto';
import { CA_TARGETS, type CaTarget } from '../../api/v1alpha1/index.ts';
import { type BundleDocument, bundleFromParts } from '../../pkg/bundle/index.ts';
import {
  type Certificate,
  type CertificateAndKey,
  createCa,
  createServiceAccountKey,
  type Fingerprint,
  issueLeaf,
  type KeyAlgorithm,
  keyFingerprint,
  type LeafProfile,
  Secret,
  verifyChain,
} from '../../pkg/pki/index.ts';
import type { CertificatesOfKey } from '../../pkg/talos/index.ts';
import type { Issuer } from './issuer.ts';
import type { VirtualClock } from './virtual-clock.ts';

/** The default start time of a simulation: 2026-11-05T12:00:00Z. */
export const WORLD_START = Date.UTC(2026, 10, 5, 12);

const DAY_MS = 86_400_000;

/**
 * Real CAs and leaf certificates that are created once and shared by all simulations in a process, because signing
 * would otherwise dominate their run time. Leaves are cached by CA and subject. Their random bytes never reach a
 * simulation's event trace, so runs stay reproducible.
 */
export interface Mint extends Issuer {
  /** The start time of the simulations that use these certificates, in milliseconds since the epoch. */
  readonly startsAt: number;
  /**
   * Returns one of the pre-generated CAs for a target. A simulated rotation replaces generation 0 with generation 1,
   * and the other generations stand for CAs of earlier rotations.
   */
  ca(target: CaTarget, generation: number): CertificateAndKey;
  /** The single leaf of a CA, which every node uses as both server and client certificate. */
  pair(ca: Fingerprint): CertificatesOfKey;
  /** The leaf that `pair` returns, with its private key. */
  leaf(ca: Fingerprint): CertificateAndKey;
  /** Like `issueLeaf`, but returns a cached certificate if there is one. */
  issue(ca: CertificateAndKey, profile: LeafProfile, clock: VirtualClock): Promise<CertificateAndKey>;
  /** Finds which of the pre-generated CAs signed a certificate. */
  issuerOf(certificate: Certificate): Fingerprint | undefined;
  /** The initial bundle of every simulated cluster. It never changes. */
  bundle(): BundleDocument;
}

/** Overrides for the dates of the pre-generated CAs, and for which of them clusters start with. */
export interface MintOptions {
  /** The key type of every CA. Defaults to those of Talos 1.14. */
  readonly algorithm?: KeyAlgorithm;
  /** When the simulations start, in milliseconds since the epoch. Defaults to {@link WORLD_START}. */
  readonly startsAt?: number;
  /** When a CA was created. Defaults to a day before the start. Each CA is valid for 3,650 days. */
  readonly madeAt?: (target: CaTarget, generation: number) => number | undefined;
  /** The index of the pre-generated CA that clusters start with for a target. Defaults to 0. */
  readonly bornWith?: (target: CaTarget) => number;
}

/** Pre-generates the certificates that simulations share, with `generations` CAs for each CA target. */
export async function createMint(generations = 3, options: MintOptions = {}): Promise<Mint> {
  const { startsAt = WORLD_START, madeAt, bornWith, algorithm } = options;
  // Options for cached leaves: long-lived, and signed even by an expired CA. `issue` checks CA expiry on each call.
  const lasting = { now: startsAt, validityMs: 3_000 * DAY_MS, anySigner: true };
  const cas = new Map<CaTarget, CertificateAndKey[]>();
  const leaves = new Map<Fingerprint, CertificateAndKey>();
  const pairs = new Map<Fingerprint, CertificatesOfKey>();
  const issuers = new Map<Fingerprint, Fingerprint>();
  const stock = new Map<string, Promise<CertificateAndKey>>();
  for (const target of CA_TARGETS) {
    for (let generation = 0; generation < generations; generation += 1) {
      const ca = await createCa(target, {
        now: madeAt?.(target, generation) ?? startsAt - DAY_MS,
        ...(algorithm && { algorithm }),
      });
      cas.set(target, [...(cas.get(target) ?? []), ca]);
      const subject = { cn: `simulated ${target}` };
      const leaf = await issueLeaf(ca, { subject, usages: ['server', 'client'], ...lasting });
      const { fingerprint } = ca.certificate;
      leaves.set(fingerprint, leaf);
      pairs.set(fingerprint, { certificates: [leaf.certificate], keyFingerprint: keyFingerprint(leaf.key) });
      issuers.set(leaf.certificate.fingerprint, fingerprint);
      issuers.set(fingerprint, fingerprint);
    }
  }
  const roots = [...cas.values()].flat().map((ca) => ca.certificate);
  const serviceAccount = await createServiceAccountKey({ algorithm: 'ecdsa-p256' });
  const caOf = (target: CaTarget, generation: number) => found(cas.get(target)?.[generation], target);
  const born = (target: CaTarget) => caOf(target, bornWith?.(target) ?? 0);
  const parts = {
    clusterId: Buffer.alloc(32, 1).toString('base64'),
    clusterSecret: Secret.of('cluster-secret', hash('sha256', 'cluster secret', 'base64')),
    bootstrapToken: Secret.of('token', 'abcdef.0123456789abcdef'),
    trustdToken: Secret.of('token', 'fedcba.fedcba9876543210'),
    secretboxEncryptionSecret: Secret.of('encryption-key', Buffer.alloc(32, 3).toString('base64')),
    talos: born('talos'),
    kubernetes: born('kubernetes'),
    etcd: born('etcd'),
    aggregator: born('kubernetes-aggregator'),
    serviceAccount,
  };
  const document = bundleFromParts(parts, { path: 'secrets.yaml' });

  return {
    startsAt,
    ca: caOf,
    pair: (ca) => found(pairs.get(ca), 'leaf'),
    leaf: (ca) => found(leaves.get(ca), 'leaf'),
    async issue(ca, profile, clock) {
      // For an expired CA, bypass the cache and call Ichor's real `issueLeaf`, which decides whether the CA may sign.
      if (ca.certificate.notAfter <= profile.now) await clock.hold(issueLeaf(ca, profile));
      const key = JSON.stringify([ca.certificate.fingerprint, profile.subject, profile.usages]);
      const kept = stock.get(key);
      if (kept !== undefined) return kept;
      const made = issueLeaf(ca, { ...profile, ...lasting });
      stock.set(key, made);
      const leaf = await clock.hold(made);
      issuers.set(leaf.certificate.fingerprint, ca.certificate.fingerprint);
      return leaf;
    },
    issuerOf(certificate) {
      const known = issuers.get(certificate.fingerprint);
      if (known !== undefined) return known;
      const result = verifyChain(certificate, roots, { now: certificate.notBefore, usage: 'client' });
      if (result.ok) issuers.set(certificate.fingerprint, result.root.fingerprint);
      return issuers.get(certificate.fingerprint);
    },
    bundle: () => document,
  };
}

function found<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new Error(`the mint has no such ${what}`);
  return value;
}
