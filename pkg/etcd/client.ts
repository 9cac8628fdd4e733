import type { ServiceError } from '@grpc/grpc-js';
import type { KVClient, RangeResponse, TxnRequest, TxnResponse } from '../../proto/generated/etcd/kv.ts';
import { addressOf, call, connect, type EtcdEndpoint } from './connect.ts';
import { type EtcdEntry, EtcdError } from './entry.ts';

/** How to reach one member. */
export type EtcdOptions = EtcdEndpoint;

/** The changes that the Talos API cannot make to etcd. Each method throws the EtcdError `unavailable`. */
export interface EtcdClient extends Disposable {
  /** Discards every superseded revision, and waits until this member has removed them. */
  compact(): Promise<void>;
  /**
   * Replaces the value of a key and keeps its lease. Returns false, and changes nothing, if the key does not exist,
   * `change` gives no value, or someone else wrote the key meanwhile.
   */
  update(key: string, change: (entry: EtcdEntry) => Buffer | undefined): Promise<boolean>;
}

/** The deadline of the first call. It is short, so that a firewall that drops packets is detected quickly. */
const FIRST_DEADLINE_MS = 5_000;
const DEADLINE_MS = 30_000;
const COMPACT_DEADLINE_MS = 600_000;
const COMPARE_MOD_REVISION = 2;

/**
 * Connects, and verifies with one read that the member serves this client.
 *
 * @throws {EtcdError} `unavailable`
 */
export async function connectEtcd(options: EtcdOptions): Promise<EtcdClient> {
  const address = addressOf(options);
  const attempt = <T>(doing: string, work: Promise<T>): Promise<T> =>
    work.catch((cause: Error) => {
      throw new EtcdError('unavailable', `cannot ${doing} etcd at ${address}: ${cause.message}`, { cause });
    });
  const client = await attempt('reach', connect(options));
  try {
    await attempt('reach', get(client, '/', FIRST_DEADLINE_MS));
  } catch (error) {
    client.close();
    throw error;
  }
  return {
    compact: () => attempt('compact', compact(client)),
    update: (key, change) => attempt(`update ${key} in`, update(client, key, change)),
    [Symbol.dispose]: () => client.close(),
  };
}

function get(client: KVClient, key: string, deadlineMs: number): Promise<RangeResponse> {
  const request = { key: Buffer.from(key), rangeEnd: Buffer.alloc(0), limit: 1n, revision: 0n };
  return call((...rest) => client.range(request, ...rest), deadlineMs);
}

async function compact(client: KVClient): Promise<void> {
  const { header } = await get(client, '/', DEADLINE_MS);
  const request = { revision: header?.revision ?? 0n, physical: true };
  try {
    await call((...rest) => client.compact(request, ...rest), COMPACT_DEADLINE_MS);
  } catch (error) {
    if (!(error as ServiceError).details?.includes('revision has been compacted')) throw error;
  }
}

async function update(
  client: KVClient,
  name: string,
  change: (entry: EtcdEntry) => Buffer | undefined,
): Promise<boolean> {
  const [current] = (await get(client, name, DEADLINE_MS)).kvs;
  const value = current && change({ key: name, value: current.value });
  if (current === undefined || value === undefined) return false;
  const { key, modRevision, lease } = current;
  const request: TxnRequest = {
    compare: [{ target: COMPARE_MOD_REVISION, key, modRevision }],
    success: [{ requestPut: { key, value, lease } }],
  };
  return (await call<TxnResponse>((...rest) => client.txn(request, ...rest), DEADLINE_MS)).succeeded;
}
