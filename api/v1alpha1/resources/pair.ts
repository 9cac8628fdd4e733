import { z } from 'zod';
import { EncryptedResource, LOCAL_PROVIDERS } from '../key-rotation.ts';
import { LeakedSecrets } from '../leaked-secrets.ts';
import { PAIR_PHASES, PAIR_ROLES } from './policy.ts';
import { DerivationLabel } from './policy-spec.ts';

// The public inputs from which a pair derives one encryption key. The Active creates them, and they never change.

export const DERIVATION_ALGORITHM = 'hkdf-sha256-v1';

const CheckValue = z.string().regex(/^[0-9a-f]{16}$/);

/** The public inputs of one revision's key. The Active creates it, and it never changes. */
export const SeedBundle = z.object({
  revision: z.int().min(1).max(1e9),
  derivationAlgorithm: z.literal(DERIVATION_ALGORITHM),
  replicationGroupID: DerivationLabel,
  dimension: DerivationLabel,
  /** 32 random bytes. */
  seed: z.string().regex(/^[0-9a-f]{64}$/),
  provider: z.enum(LOCAL_PROVIDERS),
  resources: z.array(EncryptedResource).max(64),
  /** Resources that the Active encrypts although its policy does not list them. The new key covers these too. */
  otherResources: z.array(EncryptedResource).max(64).optional(),
  checkValue: CheckValue,
  /**
   * The key revision that the Active encrypts with, if that is not the one just before `revision`. The key revisions in
   * between are never used.
   */
  follows: z.int().nonnegative().optional(),
  /**
   * The secrets that have leaked since the previous seed bundle. If one is an encryption key, all of the pair's earlier
   * keys are retired.
   */
  leaked: LeakedSecrets.optional(),
});
export type SeedBundle = z.infer<typeof SeedBundle>;

const KeyIds = z.array(z.string().max(300)).max(256);

/** The encryption keys on one cluster of a pair, each as its provider, its name and the start of its fingerprint. */
export const PairKeys = z.object({ writes: KeyIds, reads: KeyIds });
export type PairKeys = z.infer<typeof PairKeys>;

/** The status that each cluster of a pair publishes for the other. */
export const PairReport = z.object({
  /** The cluster's name and a digest of its ID. */
  member: z.string().regex(/^[a-z0-9][-a-z0-9]{0,78}[a-z0-9]$/),
  role: z.enum(PAIR_ROLES),
  /** The latest revision of the pair's key that this cluster has finished rotating to. */
  activeRevision: z.int().nonnegative(),
  /** The revision of the pair's key that `phase` and `checkValue` describe. */
  revision: z.int().nonnegative(),
  phase: z.enum(PAIR_PHASES).optional(),
  checkValue: CheckValue.optional(),
  keys: PairKeys.optional(),
  /** The leaked secrets that no seed bundle lists yet. */
  leaked: LeakedSecrets.optional(),
  /** When any other field of this report last changed. */
  changedAt: z.iso.datetime(),
});
export type PairReport = z.infer<typeof PairReport>;
