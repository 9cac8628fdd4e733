import { z } from 'zod';
import { Fingerprint, Timestamp } from './fields.ts';
import { TARGETS } from './rotation.ts';

/** A leak lists about ten secrets. */
export const MAX_LEAKED_SECRETS = 2_000;

/** A secret that has leaked. The entry is safe to publish. */
export const LeakedSecret = z.object({
  target: z.enum(TARGETS),
  /** Of a CA, the fingerprint of its public key, so that a new certificate for the same key matches too. */
  fingerprint: Fingerprint,
  /** The `compromised` operation that listed it. */
  operation: z.string().regex(/^[-.\w]{1,253}$/),
  listedAt: Timestamp,
  /** A rotation has switched to its replacement. Until then the cluster depends on it. */
  revoked: z.boolean().optional(),
});
export type LeakedSecret = z.infer<typeof LeakedSecret>;

/** The list as it is stored and exchanged. */
export const LeakedSecrets = z.array(LeakedSecret).max(MAX_LEAKED_SECRETS);
