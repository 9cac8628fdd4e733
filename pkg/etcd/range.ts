import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import type { ServiceError } from '@grpc/grpc-js';
import type { KVClient, RangeRequest, RangeResponse } from '../../proto/generated/etcd/kv.ts';
import { type Certificate, type CertificateAndKey, toPkcs8, writeCertificates } from '../pki/index.ts';
import { type EtcdEntry, EtcdError } from './entry.ts';

/** One etcd member, and what to read from it. */
export interface ReadEtcdOptions {
  readonly host: string;
  /** Default 2379. */
  readonly port?: number | undefined;
  readonly trust: readonly Certificate[];
  /** A client certificate issued by the etcd CA. */
  readonly credentials: CertificateAndKey;
  /** Default: every key. */
  readonly prefix?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The first page is small, and its short deadline detects a firewall that drops packets. */
const FIRST_PAGE = { limit: 8, deadlineMs: 5_000 };
const PAGE_DEADLINE_MS = 30_000;
const MAX_PAGE_KEYS = 500;
const MAX_PAGE_BYTES = 32 * 1024 * 1024;
const RESOURCE_EXHAUSTED = 8;

/**
 * Reads the live keys of etcd page by page, all at the revision of one linearizable read.
 *
 * @throws {EtcdError} `unavailable`
 */
export async function* readEtcd(options: ReadEtcdOptions): AsyncGenerator<EtcdEntry> {
  const { host, port = 2379, prefix = '', signal } = options;
  const address = `${isIP(host) === 6 ? `[${host}]` : host}:${port}`;
  const client = await connect(address, options);
  // No UTF-8 text contains the byte 0xff.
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
      const isLarge = kvs.reduce((sum, { value }) => sum + value.length, 0) > MAX_PAGE_BYTES / 8;
      request = {
        key: Buffer.concat([last.key, Buffer.of(0)]),
        rangeEnd,
        limit: BigInt(Math.min(kvs.length * (isLarge ? 1 : 2), MAX_PAGE_KEYS)),
        revision: request.revision || (header?.revision ?? 0n),
      };
    }
  } catch (cause) {
    signal?.throwIfAborted();
    throw new EtcdError('unavailable', `cannot read etcd at ${address}: ${(cause as Error).message}`, { cause });
  } finally {
    client.close();
  }
}

async function connect(address: string, { host, trust, credentials }: ReadEtcdOptions): Promise<KVClient> {
  const { ChannelCredentials } = await import('@grpc/grpc-js');
  const { KVClient } = await import('../../proto/generated/etcd/kv.ts');
  const tls = ChannelCredentials.createSsl(
    Buffer.from(writeCertificates(trust)),
    Buffer.from(toPkcs8(credentials.key).expose()),
    Buffer.from(credentials.certificate.pem),
    { checkServerIdentity: (_name, served) => checkServerIdentity(host, served) },
  );
  return new KVClient(address, tls, {
    'grpc.max_receive_message_length': MAX_PAGE_BYTES,
    'grpc.enable_http_proxy': 0,
    // TLS does not allow an IP address as the server name. The certificate is still verified against `host`.
    ...(isIP(host) !== 0 && { 'grpc.ssl_target_name_override': 'etcd' }),
  });
}

async function readPage(
  client: KVClient,
  request: RangeRequest,
  signal: AbortSignal | undefined,
): Promise<RangeResponse> {
  const { Metadata } = await import('@grpc/grpc-js');
  signal?.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<RangeResponse>();
  const deadline = Date.now() + (request.revision === 0n ? FIRST_PAGE.deadlineMs : PAGE_DEADLINE_MS);
  const call = client.range(request, new Metadata(), { deadline }, (error, page) =>
    error ? reject(error) : resolve(page),
  );
  const cancel = (): void => call.cancel();
  signal?.addEventListener('abort', cancel);
  try {
    return await promise;
  } catch (error) {
    if (Number((error as ServiceError).code) !== RESOURCE_EXHAUSTED || request.limit === 1n) throw error;
    return await readPage(client, { ...request, limit: request.limit / 16n || 1n }, signal);
  } finally {
    signal?.removeEventListener('abort', cancel);
  }
}
