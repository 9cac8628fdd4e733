import {
  encryptionKey,
  secretsInBundle,
  secretsInLayout,
  secretsInReplacements,
} from '../../../internal/engine/leaks/held.ts';
import type { ClusterStore } from '../../../internal/store/index.ts';
import { readJoinRecord } from '../../../internal/store/join-record.ts';
import { readKeyRecord } from '../../../internal/store/key-record.ts';
import { readCurrentLayout, readRetiredKeys } from '../../../internal/store/retired-keys.ts';
import type { Stored } from './checks/facts.ts';

export async function readStored(store: ClusterStore | undefined): Promise<Stored> {
  if (store === undefined) return { bundle: [], recorded: [], all: [], retiredKeys: [], operations: [] };
  const { bundle, record } = await store.readState();
  const [keys, join] = [await readKeyRecord(store, bundle), await readJoinRecord(store, bundle)];
  const current = [...secretsInBundle(bundle), ...secretsInLayout(await readCurrentLayout(store, bundle))];
  const recorded = secretsInReplacements({ ...record?.targets, ...keys?.keys, join: join?.new ?? {} });
  return {
    bundle: current,
    recorded,
    all: [...current, ...recorded],
    retiredKeys: (await readRetiredKeys(store)).map(({ secret }) => encryptionKey(secret)),
    operations: (await store.listOperations()).toSorted((a, b) =>
      a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp),
    ),
  };
}
