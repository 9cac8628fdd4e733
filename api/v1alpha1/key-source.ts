import type { OperationSpec } from './operation.ts';

/** As `keyRotation.keyFrom.document`, this names the encryption key that the store has now. */
export const CURRENT_KEY_DOCUMENT = 'secrets.yaml';

/** Whether an operation moves the data back to the current encryption key, as after a restore. It changes no key. */
export function keepsKey({ keyRotation }: Pick<OperationSpec, 'keyRotation'>): boolean {
  return keyRotation?.keyFrom?.document === CURRENT_KEY_DOCUMENT;
}

/** The revision of a pair that a key is named after, as in `secretbox:r3-0a1b2c3d`; 0 for any other key. */
export function revisionOfKey(label: string): number {
  return Number(/^\w+:r(\d{1,9})-[0-9a-f]{8}\b/.exec(label)?.[1] ?? 0);
}
