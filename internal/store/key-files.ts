import { ENCRYPTION_PATCH_DOCUMENT } from './documents.ts';

/** The name of the bundle in a Secret and in an export. */
export const BUNDLE_FILE = 'secrets.yaml';

/** The name of the CA rotation's record there. */
export const CA_RECORD_FILE = 'rotation.yaml';

/** Whether a file is a rotation record, which holds the new keys until the bundle does. */
export function isRecordFile(name: string): boolean {
  return /^[a-z]*rotation\.yaml$/.test(name);
}

/** Whether a file is the bundle, or one that exists beside it while a rotation runs. */
export function isBundleFile(name: string): boolean {
  return name === BUNDLE_FILE || name.startsWith('secrets.previous-') || isRecordFile(name);
}

/** Whether an export carries a file of this name for a rotation in progress. */
export function isRotationFile(name: string): boolean {
  return /^((key|join)?rotation|secrets\.previous-[0-9a-f]{12})\.yaml$/.test(name);
}

/** Whether a document holds keys that outlive a rotation. Every export must carry these. */
export function isKeyDocument(name: string): boolean {
  return name === ENCRYPTION_PATCH_DOCUMENT || /^retired-([a-z]+-)*keys\.yaml$/.test(name);
}
