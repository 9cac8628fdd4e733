import type { ServiceError } from '@grpc/grpc-js';
import { addressOf, call, connect, type EtcdEndpoint, MAX_MESSAGE_BYTES } from '../../pkg/etcd/connect.ts';
import { type EtcdEntry, EtcdError } from '../../pkg/etcd/entry.ts';
import type { KVClient, RangeRequest, RangeResponse } from '../../proto/generated/etcd/kv.ts';

/** One etcd member, and what to read from it. */
export interface ReadEtcdOptions extends EtcdEndpoint {
  /** Read only the keys with this prefix. Default: every key. */
  readonly prefix?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The size and deadline of the first page of keys. Both are small, to quickly detect a firewall that drops packets. */
const FIRST_PAGE = { limit: 8, deadlineMs: 5_000 };
const PAGE_DEADLINE_MS = 30_000;
const MAX_PAGE_KEYS = 500;
const RESOURCE_EXHAUSTED = 8;

/**
 * Reads the live keys of etcd page by page, all at the revision of one linearizable read.
 *
 * @throws {EtcdError} `unavailable`
 */
export async function* readEtcd(options: ReadEtcdOptions): AsyncGenerator<EtcdEntry> {
  const { prefix = '', signal } = options;
  const client = await connect(options);
  // UTF-8 never contains the byte 0xff, so this range covers every key with the prefix.
  const rangeEnd = Buffer.concat([Buffer.from(prefix), Buffer.of(0xff)]);
  let request: RangeRequest = {
    key: Buffer.from(prefix || '\0'),
    rangeEnd,
    limit: BigInt(FIRST_PAGE.limit),
    revision: 0n,
  };
  try {
    for (;;) {
      const { header, kvs, more } = await readPage(client, request, signal);
      for (const { key, value } of kvs) yield { key: key.toString(), value };
      const last = kvs.at(-1);
      if (!more || last === undefined) return;
      const isLarge = kvs.reduce((sum, { value }) => sum + value.length, 0) > MAX_MESSAGE_BYTES / 8;
      request = {
        key: Buffer.concat([last.key, Buffer.of(0)]),
        rangeEnd,
        limit: BigInt(Math.min(kvs.length * (isLarge ? 1 : 2), MAX_PAGE_KEYS)),
        revision: request.revision || (header?.revision ?? 0n),
      };
    }
  } catch (cause) {
    signal?.throwIfAborted();
    throw new EtcdError('unavailable', `cannot read etcd at ${addressOf(options)}: ${(cause as Error).message}`, {
      cause,
    });
  } finally {
    client.close();
  }
}

async function readPage(
  client: KVClient,
  request: RangeRequest,
  signal: AbortSignal | undefined,
): Promise<RangeResponse> {
  const deadlineMs = request.revision === 0n ? FIRST_PAGE.deadlineMs : PAGE_DEADLINE_MS;
  try {
    return await call<RangeResponse>((...rest) => client.range(request, ...rest), deadlineMs, signal);
  } catch (error) {
    if (Number((error as ServiceError).code) !== RESOURCE_EXHAUSTED || request.limit === 1n) throw error;
    return await readPage(client, { ...request, limit: request.limit / 16n || 1n }, signal);
  }
}
