import { secretFingerprints } from '../../../pkg/bundle/index.ts';
import { replacementsOf } from '../../rotation/history/changes.ts';
import { readEvidence } from '../../store/evidence.ts';
import { readReplacedKeys } from '../../store/retired-keys.ts';
import { encryptionKey, secretsInBundle } from '../leaks/held.ts';
import type { EngineStore } from '../ports.ts';

/**
 * The fingerprints of the secrets that the store shows this cluster to have used. The new secrets of an aborted
 * rotation are not among them, so the same bundle can be tried again. With `readable`, an archive that cannot be opened
 * counts as empty.
 */
export async function readUsedSecrets(
  store: EngineStore,
  archives: 'all' | 'readable' = 'all',
): Promise<ReadonlySet<string>> {
  const completed = (await store.listOperations()).filter(({ status }) => status.phase === 'Completed');
  const replaced = completed.flatMap(replacementsOf);
  for (const name of await store.listDocuments()) {
    const operation = /^evidence-(.+)\.yaml$/.exec(name)?.[1];
    if (operation !== undefined) replaced.push(...((await readEvidence(store, operation))?.replaced ?? []));
  }
  const archived =
    (await store.readArchive?.().catch((error) => (archives === 'all' ? Promise.reject(error) : []))) ?? [];
  const held = [
    ...archived.flatMap(secretsInBundle),
    ...(await readReplacedKeys(store)).map(({ secret }) => encryptionKey(secret)),
  ];
  return new Set([
    ...replaced.flatMap((each) => [each.old ?? each.new, each.new]),
    ...archived.flatMap((bundle) => Object.values(secretFingerprints(bundle))),
    ...held.map(({ fingerprint }) => fingerprint),
  ]);
}
