import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import { type CurrentEncryption, currentEncryption } from '../rotation/keys/restored.ts';
import type { DocumentStore } from './documents.ts';
import { StoreError } from './error.ts';
import { readCurrentKeys, readCurrentLayout } from './retired-keys.ts';

/** Reads the etcd encryption settings from the bundle and `encryption-patch.yaml`. Errors: `missing` without a key. */
export async function readCurrentEncryption(
  store: Pick<DocumentStore, 'readDocument'>,
  bundle: SecretsBundle,
): Promise<CurrentEncryption> {
  const current = currentEncryption(await readCurrentLayout(store, bundle), await readCurrentKeys(store, bundle));
  if (current === undefined) throw new StoreError('missing', 'secrets.yaml', 'has no encryption key');
  return current;
}
