import { type JoinRotationRecord, parseJoinRotationRecord, type SecretsBundle } from '../../pkg/bundle/index.ts';
import { type DocumentStore, JOIN_RECORD_DOCUMENT } from './documents.ts';

/**
 * Reads the record of a join secret rotation, if there is one. Errors: `BundleError` if the record is damaged or does
 * not belong to this bundle.
 */
export async function readJoinRecord(
  store: Pick<DocumentStore, 'readDocument'>,
  bundle: SecretsBundle,
): Promise<JoinRotationRecord | undefined> {
  const text = await store.readDocument(JOIN_RECORD_DOCUMENT);
  return text === undefined ? undefined : parseJoinRotationRecord(text, JOIN_RECORD_DOCUMENT, bundle);
}
