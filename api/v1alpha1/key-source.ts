import type { OperationSpec } from './operation.ts';

/** As `keyRotation.keyFrom.document`, this names the encryption key that the store has now. */
export const CURRENT_KEY_DOCUMENT = 'secrets.yaml';

/** Whether an operation moves the data back to the current encryption key, as after a restore. It changes no key. */
export function keepsKey({ keyRotation }: Pick<OperationSpec, 'keyRotation'>): boolean {
  return keyRotation?.keyFrom?.document === CURRENT_KEY_DOCUMENT;
}
