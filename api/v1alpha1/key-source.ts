import type { OperationSpec } from './operation.ts';

/** The value of `keyRotation.keyFrom.document` that selects the store's current encryption key. */
export const CURRENT_KEY_DOCUMENT = 'secrets.yaml';

/** Whether an operation moves the data back to the current encryption key, as after a restore. It changes no key. */
export function keepsKey({ keyRotation }: Pick<OperationSpec, 'keyRotation'>): boolean {
  return keyRotation?.keyFrom?.document === CURRENT_KEY_DOCUMENT;
}

/** Parses a pair's revision number from a key label: 3 for `secretbox:r3-0a1b2c3d`. Returns 0 for any other key. */
export function revisionOfKey(label: string): number {
  return Number(/^\w+:r(\d{1,9})-[0-9a-f]{8}\b/.exec(label)?.[1] ?? 0);
}
