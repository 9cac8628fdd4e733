import { z } from 'zod';
import {
  KeptOptions,
  TARGETS,
  type TalosOperation,
  type Target,
  targetsOfOperation,
} from '../../api/v1alpha1/index.ts';
import type { Lease } from '../../pkg/kube/index.ts';
import type { LostRotation } from '../store/lost-rotation.ts';

const ANNOTATION = 'ichor.maesh.dev/rotation';

const Note = KeptOptions.extend({
  targets: z.array(z.enum(TARGETS)),
  compromised: z.boolean(),
  /** The uids of the operations whose cordons and test Secrets may be in the cluster. */
  owners: z.array(z.string().regex(/^[\w-]+$/)),
  /** For each target, the secrets that Ichor may have put on the nodes, oldest first. */
  fingerprints: z.partialRecord(z.enum(TARGETS), z.array(z.string())),
});

/**
 * A description of a rotation, stored in an annotation of the rotation Lease. It lets an import tell Ichor's CAs and
 * keys from the user's own after the store is lost. It holds no secret.
 */
export type ClaimNote = z.infer<typeof Note>;

/** Describes an operation for the rotation Lease, along with the unfinished rotation (`lost`) that it replaces. */
export function noteFor(operation: TalosOperation, rotation: string, lost: LostRotation | undefined): ClaimNote {
  const { caRotation, joinRotation, keyRotation } = operation.status;
  const signer = keyRotation?.serviceAccount && { name: 'service-account' as const, ...keyRotation.serviceAccount };
  const changes = [...caRotation.certificates, ...(joinRotation?.secrets ?? []), ...(signer ? [signer] : [])];
  const fingerprints: Partial<Record<Target, string[]>> = { ...lost?.strays };
  for (const change of changes)
    fingerprints[change.name] = [...(fingerprints[change.name] ?? []), change.old, change.new];
  const targets = [...targetsOfOperation(operation), ...(lost?.targets ?? [])];
  const { excludeNodes = lost?.excludeNodes, rotation: { to } = {} } = operation.spec;
  return {
    ...(to && { to }),
    ...(excludeNodes && { excludeNodes }),
    targets: TARGETS.filter((target) => targets.includes(target)),
    compromised: operation.spec.rotation?.compromised === true || lost?.compromised === true,
    owners: [...new Set([...(lost?.owners ?? []), rotation, operation.metadata.uid])],
    fingerprints,
  };
}

/** Serializes a `ClaimNote` as annotations for the rotation Lease. */
export function annotationsOf(note: ClaimNote): Record<string, string> {
  return { [ANNOTATION]: JSON.stringify(note) };
}

/** Parses the `ClaimNote` on a Lease. `undefined` if it is damaged or missing, as with earlier Ichor releases. */
export function noteIn({ annotations }: Pick<Lease, 'annotations'>): ClaimNote | undefined {
  try {
    return Note.parse(JSON.parse(annotations?.[ANNOTATION] ?? ''));
  } catch {
    return undefined;
  }
}
