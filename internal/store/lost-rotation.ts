import { stringify } from 'yaml';
import { z } from 'zod';
import {
  CA_TARGETS,
  type CaTarget,
  KeptOptions,
  rotationStep,
  TARGETS,
  type Target,
} from '../../api/v1alpha1/index.ts';
import { type RotationRecord, type SecretsBundle, secretFingerprints } from '../../pkg/bundle/index.ts';
import { type Certificate, joinFingerprints, parseCertificates } from '../../pkg/pki/index.ts';
import type { DocumentStore } from './documents.ts';
import { readJoinRecord } from './join-record.ts';
import { readKeyRecord } from './key-record.ts';
import { readKeptOptions, readPartialRotation } from './source-bundle.ts';
import { readTyped } from './typed-document.ts';

/** The file that describes a rotation whose store was lost. An import writes it if the nodes are in mid-rotation. */
export const LOST_ROTATION_DOCUMENT = 'lost-rotation.yaml';

/**
 * A rotation whose store is gone. Nodes may still use or trust secrets besides those in the imported bundle. The next
 * rotation of a target removes these leftover secrets together with the bundle's.
 */
export interface LostRotation extends Readonly<KeptOptions> {
  /** The targets that must be rotated again to remove the lost rotation's leftover secrets. */
  readonly targets: readonly Target[];
  readonly compromised: boolean;
  /** The uids of the lost operations. Their claim, cordons and test Secrets pass to this store. */
  readonly owners: readonly string[];
  /**
   * The fingerprints of the secrets that nodes use or trust besides the bundle's. Encryption keys are not listed,
   * because a key rotation starts from whatever the nodes have.
   */
  readonly strays: Readonly<Partial<Record<Target, string[]>>>;
  /** The CAs that nodes use or trust besides the bundle's. A node may still serve a certificate from one. */
  readonly certificates: Readonly<Partial<Record<CaTarget, readonly Certificate[]>>>;
}

const Stored = KeptOptions.extend({
  targets: z.array(z.enum(TARGETS)),
  compromised: z.boolean(),
  owners: z.array(z.string()),
  strays: z.partialRecord(z.enum(TARGETS), z.array(z.string())),
  certificates: z.partialRecord(z.enum(CA_TARGETS), z.array(z.string())),
});

function mapCas<A, B>(
  byCa: Readonly<Partial<Record<CaTarget, readonly A[]>>>,
  map: (each: A, target: string) => B | readonly B[],
): Partial<Record<CaTarget, B[]>> {
  return Object.fromEntries(
    Object.entries(byCa).map(([target, list]) => [target, list.flatMap((each) => map(each, target))]),
  );
}

/** Reads `lost-rotation.yaml`, if it exists. Errors: `malformed`. */
export async function readLostRotation(store: Pick<DocumentStore, 'readDocument'>): Promise<LostRotation | undefined> {
  const stored = await readTyped(store, LOST_ROTATION_DOCUMENT, Stored);
  const parse = (pem: string): readonly Certificate[] => parseCertificates(pem, LOST_ROTATION_DOCUMENT);
  return stored && { ...stored, certificates: mapCas(stored.certificates, parse) };
}

/**
 * Reads `lost-rotation.yaml`, without the leftover secrets that the bundle or a rotation record now holds: a rotation
 * to the same `--to` bundle installs those again, and must not remove them. If a partial `--to` rotation has run since,
 * its `--to` bundle replaces the lost rotation's in the result.
 */
export async function readStraysFor(
  store: DocumentStore,
  { bundle, record }: { readonly bundle: SecretsBundle; readonly record: RotationRecord | undefined },
): Promise<LostRotation | undefined> {
  const lost = await readLostRotation(store);
  if (lost === undefined) return undefined;
  // Ignore a damaged rotation record here, because it already blocks its own operation.
  const keys = await readKeyRecord(store, bundle).catch(() => undefined);
  const join = await readJoinRecord(store, bundle).catch(() => undefined);
  // Compare per target: two targets may share a CA, so it can be a leftover for one and current for the other.
  const own: Readonly<Record<string, string | undefined>>[] = [
    secretFingerprints(bundle),
    Object.fromEntries(CA_TARGETS.map((target) => [target, record?.targets[target]?.certificate.fingerprint])),
    joinFingerprints(join?.new ?? {}),
    { 'service-account': keys?.keys['service-account']?.fingerprint },
  ];
  const isStray = (target: string, id: string): boolean => own.every((held) => held[target] !== id);
  const strays = Object.entries(lost.strays).map(([target, ids]) => [target, ids.filter((id) => isStray(target, id))]);
  const certificates = mapCas(lost.certificates, (ca, target) => (isStray(target, ca.fingerprint) ? ca : []));
  const { to } = (await readPartialRotation(store, bundle)) ? await readKeptOptions(store, bundle) : lost;
  return { ...lost, ...(to && { to }), strays: Object.fromEntries(strays), certificates };
}

/** Serializes a lost rotation as the text of `lost-rotation.yaml`. */
export function lostRotationText(lost: LostRotation): string {
  return stringify({ ...lost, certificates: mapCas(lost.certificates, ({ pem }) => pem) }, { lineWidth: 0 });
}

/** Removes the rotated targets from `lost-rotation.yaml`, and deletes the file when none remain. Idempotent. */
export async function markReplaced(store: DocumentStore, lost: LostRotation, done: readonly Target[]): Promise<void> {
  const isOpen = (target: string): boolean => !done.some((each) => each === target);
  const open = <T extends object>(byTarget: T): Partial<T> =>
    Object.fromEntries(Object.entries(byTarget).filter(([target]) => isOpen(target))) as Partial<T>;
  const targets = lost.targets.filter(isOpen);
  if (targets.length === 0) return store.removeDocument(LOST_ROTATION_DOCUMENT);
  const rest = { ...lost, targets, strays: open(lost.strays), certificates: open(lost.certificates) };
  return store.writeDocument(LOST_ROTATION_DOCUMENT, lostRotationText(rest));
}

/**
 * After a leak, stops recommending the `--to` bundle of a rotation whose store was lost, unless that rotation was
 * itself a response to a leak. Idempotent.
 */
export async function forgetLostSource(store: DocumentStore): Promise<void> {
  const lost = await readLostRotation(store);
  if (lost?.to === undefined || lost.compromised) return;
  await store.writeDocument(LOST_ROTATION_DOCUMENT, lostRotationText({ ...lost, to: undefined }));
}

/** The fingerprints of all secrets that a lost rotation left on the nodes besides the bundle's. */
export function straysOf(lost: LostRotation | undefined): string[] {
  return Object.values(lost?.strays ?? {}).flat();
}

/** The rotation that brings the cluster to a clean state. */
export function replacingStep(lost: LostRotation): ReturnType<typeof rotationStep> {
  return rotationStep('Start the lost rotation again. That also removes what it left on the nodes.', lost);
}
