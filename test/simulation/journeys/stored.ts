import { secretsInBundle, secretsInLayout, secretsInReplacements } from '../../../internal/engine/leaks/held.ts';
import type { HeldSecret } from '../../../internal/rotation/leaks.ts';
import type { ClusterStore } from '../../../internal/store/index.ts';
import { readJoinRecord } from '../../../internal/store/join-record.ts';
import { readKeyRecord } from '../../../internal/store/key-record.ts';
import { readCurrentLayout } from '../../../internal/store/retired-keys.ts';

/** The secrets that a store calls current, and those together with the new ones of an unfinished rotation. */
export async function secretsInStore(
  store: ClusterStore | undefined,
): Promise<{ bundle: HeldSecret[]; all: HeldSecret[] }> {
  if (store === undefined) return { bundle: [], all: [] };
  const { bundle, record } = await store.readState();
  const [keys, join] = [await readKeyRecord(store, bundle), await readJoinRecord(store, bundle)];
  const current = [...secretsInBundle(bundle), ...secretsInLayout(await readCurrentLayout(store, bundle))];
  const fresh = secretsInReplacements({ ...record?.targets, ...keys?.keys, join: join?.new ?? {} });
  return { bundle: current, all: [...current, ...fresh] };
}
