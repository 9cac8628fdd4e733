import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import { type CurrentEncryption, currentEncryption } from '../rotation/keys/restored.ts';
import type { DocumentStore } from './documents.ts';
import { StoreError } from './error.ts';
import { readCurrentKeys, readCurrentLayout } from './retired-keys.ts';

/** The encryption that the bundle and its patch describe. Errors: `missing` if they hold no key. */
export async function readCurrentEncryption(
  store: Pick<DocumentStore, 'readDocument'>,
  bundle: SecretsBundle,
): Promise<CurrentEncryption> {
  const current = currentEncryption(await readCurrentLayout(store, bundle), await readCurrentKeys(store, bundle));
  if (current === undefined) throw new StoreError('missing', 'secrets.yaml', 'has no encryption key');
  return current;
}
