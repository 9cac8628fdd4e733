import { z } from 'zod';
import { Fingerprint } from './fields.ts';

/** A bundle that the user made, which supplies the new secrets of a rotation. */
export const RotationSource = z.strictObject({
  secretRef: z
    .strictObject({
      name: z
        .string()
        .max(253)
        .regex(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/),
      key: z
        .string()
        .max(253)
        .regex(/^[-._a-zA-Z0-9]+$/)
        .optional(),
    })
    .optional(),
  fingerprint: Fingerprint.max(64).optional(),
  /** The source bundle's display name. It must be printable, because it appears in messages. */
  name: z
    .string()
    .max(512)
    .regex(/^\P{C}*$/u)
    .optional(),
  /** The value for `--to` that reads the same file again. */
  path: z
    .string()
    .max(4_096)
    .regex(/^\P{C}*$/u)
    .optional(),
});

/** See the schema of the same name. */
export type RotationSource = z.infer<typeof RotationSource>;

/** The name of a source bundle that came through a pipe. Its owner may not have kept it. */
export const PIPED_SOURCE = 'the piped bundle';

/** The name of a source bundle, for use in messages. */
export function sourceName({ secretRef, name }: RotationSource = {}): string {
  return secretRef ? `Secret ${secretRef.name}` : (name ?? 'the source bundle');
}
