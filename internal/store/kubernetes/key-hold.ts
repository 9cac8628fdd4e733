import { hash } from 'node:crypto';
import { UNEXPORTED_KEYS_FINALIZER } from '../../../api/v1alpha1/resources/index.ts';
import type { KubeObject } from '../../../pkg/kube/index.ts';

/** Files by name, in base64, as in the data of a Secret. */
export type SecretData = Readonly<Record<string, string>>;

/** The annotation on a Secret that lists the digests ("receipts") of its exported files, newest first. */
const EXPORTED_ANNOTATION = 'ichor.maesh.dev/exported-files';
const REMEMBERED = 64;

/**
 * The receipts that mark these files as exported. A receipt is a digest of a file's content, so only someone who has
 * read the keys can produce it.
 */
export function receiptsOf(data: SecretData): string[] {
  return Object.values(data).map(receiptOf);
}

function receiptOf(content: string): string {
  return hash('sha256', `exported ${content}`).slice(0, 32);
}

/**
 * The digests of exported files in a Secret's annotation. Absent if this version of Ichor never wrote to the Secret.
 */
export function storedReceipts(secret: KubeObject | undefined): string[] | undefined {
  return secret?.metadata.annotations?.[EXPORTED_ANNOTATION]?.split(',').filter(Boolean);
}

/** The names of the files that have not been exported: those whose digest is not in `receipts`. */
export function unexportedIn(data: SecretData, receipts: readonly string[]): string[] {
  return Object.entries(data).flatMap(([name, content]) => (receipts.includes(receiptOf(content)) ? [] : [name]));
}

/** The part of a Secret's metadata that protects its keys. */
export interface Hold {
  readonly finalizers: readonly string[];
  readonly annotations: Readonly<Record<string, string>>;
}

/**
 * Builds the annotation that lists the digests of exported files, and the finalizer. The finalizer protects `secret`
 * while one of these files is unexported, or while a pending export needs the Secret (`isNeeded`).
 */
export function holdFor(
  secret: KubeObject | undefined,
  data: SecretData,
  receipts: readonly string[],
  isNeeded: boolean = false,
): Hold {
  const present = secret?.metadata.finalizers ?? [];
  const current = receiptsOf(data).filter((each) => receipts.includes(each));
  const annotations = { [EXPORTED_ANNOTATION]: [...new Set([...current, ...receipts])].slice(0, REMEMBERED).join() };
  if (!isNeeded && unexportedIn(data, receipts).length === 0) return { finalizers: withoutHold(secret), annotations };
  // Kubernetes accepts no new finalizer on an object that is being deleted.
  const canAdd = !present.includes(UNEXPORTED_KEYS_FINALIZER) && secret?.metadata.deletionTimestamp === undefined;
  return { finalizers: canAdd ? [...present, UNEXPORTED_KEYS_FINALIZER] : present, annotations };
}

/** The finalizers of other controllers. */
export function withoutHold(secret: KubeObject | undefined): string[] {
  return (secret?.metadata.finalizers ?? []).filter((each) => each !== UNEXPORTED_KEYS_FINALIZER);
}

/** Whether the Secret already has this metadata. */
export function hasMetadata({ metadata }: KubeObject, { finalizers, annotations }: Hold): boolean {
  return (
    (metadata.finalizers ?? []).join() === finalizers.join() &&
    Object.entries(annotations).every(([key, value]) => metadata.annotations?.[key] === value)
  );
}
