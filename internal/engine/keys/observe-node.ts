import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../../pkg/clock/index.ts';
import { readServerMetrics, readTokenKeys } from '../../../pkg/kube/index.ts';
import { layoutDigest, parseEncryptionFile } from '../../../pkg/machineconfig/index.ts';
import type { TalosMachine } from '../../../pkg/talos/index.ts';
import type { ConfigKeys, KeyMachine, NodeKeys, ServerKeys } from '../../rotation/keys/observation.ts';
import type { Database } from '../../rotation/keys/room.ts';
import { quotaOf } from '../../rotation/keys/server-flags.ts';
import type { MachineObservation, TalosReading } from '../../rotation/observation.ts';
import { sizeOf } from '../observe/machine.ts';
import { digestOf } from '../observe/standing.ts';
import type { Session } from '../session.ts';
import { readingOf } from '../unknown.ts';
import { onOwnServer } from './own-server.ts';
import type { KeyTools } from './tools.ts';

const ENCRYPTION_FILE = '/system/secrets/kubernetes/kube-apiserver/encryptionconfig.yaml';
const FILE_DEADLINE_MS = 10_000;

/**
 * How long an API server's `/metrics` is reused, because it is megabytes long. The keys that it reports change only
 * with the process or its encryption config file, and its counters matter only after a rollout.
 */
const SERVER_REUSE_MS = { usual: 15_000, loadedInRollout: 120_000 };

/** Caches the results of slow reads from one node, each with the inputs that it is valid for. */
export interface NodeCache {
  config?: { readonly of: string; readonly value: ConfigKeys };
  file?: { readonly hash: string; readonly layoutDigest: string };
  server?: { readonly of: string; readonly at: number; readonly value: ServerKeys };
  quota?: { readonly of: string; readonly bytes: number | undefined };
}

/** The input for reading a node's keys. */
export interface NodeInput {
  readonly session: Session;
  readonly clock: Clock;
  readonly tools: KeyTools;
  readonly cache: NodeCache;
  readonly withTokenKeys: boolean;
  readonly isRollingOut: boolean;
  /** Whether one of the cluster's own API servers answers at a URL. */
  readonly isOwnUrl: (url: string) => boolean;
}

/** Adds the keys to the observation of a control plane. */
export async function observeNodeKeys(input: NodeInput, machine: MachineObservation | KeyMachine): Promise<KeyMachine> {
  // A reading that a wait reuses has its keys already.
  if ('keys' in machine) return machine;
  const { talos, role } = machine;
  if (role === 'worker') return { ...machine, keys: { known: false, why: 'failed', message: 'workers have no keys' } };
  return { ...machine, keys: talos.known ? await readingOf(() => readKeys(input, machine, talos.value)) : talos };
}

async function readKeys(input: NodeInput, machine: MachineObservation, talos: TalosReading): Promise<NodeKeys> {
  const { session, cache } = input;
  if (cache.config?.of !== talos.configDigest) {
    const text = (await session.talos(machine, (client) => client.configuration('active'))).config.expose();
    if (digestOf(text) !== talos.configDigest) throw new Error('its config changed while it was read');
    cache.config = {
      of: talos.configDigest,
      value: input.tools.readConfig(text, `the configuration of ${machine.name}`),
    };
  }
  const config = cache.config.value;
  const file = await readingOf(() => session.talos(machine, (client) => readFile(client, cache)));
  const process = [talos.bootId, talos.apiServers, file.known && file.value.hash, input.withTokenKeys].join();
  const isLoaded =
    file.known && hasLoaded(cache.server?.value, file.value.hash, input.withTokenKeys ? config : undefined);
  const reuseMs = SERVER_REUSE_MS[input.isRollingOut && isLoaded ? 'loadedInRollout' : 'usual'];
  const server = await readingOf(() => readServer(input, machine, process, reuseMs));
  const database = await readingOf(() =>
    session.talos(machine, (client) => readDatabase(client, talos, config, cache)),
  );
  return { ...config, externalIssuer: config.issuerUrls.find((url) => !input.isOwnUrl(url)), file, server, database };
}

function hasLoaded(server: ServerKeys | undefined, fileHash: string, config: ConfigKeys | undefined): boolean {
  const { issuer = '', accepted = [] } = config?.serviceAccount ?? {};
  const hasTokenKeys = !config || isDeepStrictEqual(new Set([issuer, ...accepted]), new Set(server?.tokenKeys));
  return server?.configHash === fileHash && hasTokenKeys;
}

/**
 * Reads etcd's database size and quota. The smaller of the configured and the running quota counts, because a raised
 * quota takes effect only after a reboot.
 */
async function readDatabase(
  client: TalosMachine,
  { bootId, etcdService, etcd }: TalosReading,
  { flags }: ConfigKeys,
  cache: NodeCache,
): Promise<Database> {
  const size = (etcd?.known && etcd.value.size) || sizeOf(await client.etcd.status());
  const process = `${bootId} ${etcdService?.startedAt}`;
  if (cache.quota?.of !== process) cache.quota = { of: process, bytes: await runningQuota(client) };
  const quotaBytes = Math.min(flags.etcdQuotaBytes, cache.quota.bytes ?? flags.etcdQuotaBytes);
  return { ...size, quotaBytes };
}

/** Pods may run other etcd processes on a control plane. Talos's own is the one with its certificates. */
async function runningQuota(client: TalosMachine): Promise<number | undefined> {
  const line = (await client.commandLines().catch(() => [])).find((each) =>
    each.includes('--cert-file=/system/secrets/etcd/'),
  );
  return line === undefined ? undefined : quotaOf(/--quota-backend-bytes=(\S+)/.exec(line)?.[1]);
}

async function readFile(client: TalosMachine, cache: NodeCache): Promise<NonNullable<NodeCache['file']>> {
  const bytes = await client.readFile(ENCRYPTION_FILE, { deadlineMs: FILE_DEADLINE_MS });
  const digest = hash('sha256', bytes);
  if (cache.file?.hash !== digest) {
    cache.file = { hash: digest, layoutDigest: layoutDigest(parseEncryptionFile(bytes.toString(), ENCRYPTION_FILE)) };
  }
  return cache.file;
}

async function readServer(
  { session, clock, cache, withTokenKeys }: NodeInput,
  machine: MachineObservation,
  process: string,
  reuseMs: number,
): Promise<ServerKeys> {
  const { apiServer } = machine;
  if (apiServer?.known !== true || !apiServer.value.ready) throw new Error('it is not ready');
  const at = clock.monotonic();
  if (cache.server?.of === process && at - cache.server.at < reuseMs) return cache.server.value;
  const value = await onOwnServer(session, machine, async (client) => ({
    ...(await readServerMetrics(client)),
    tokenKeys: withTokenKeys ? await readTokenKeys(client) : [],
  }));
  cache.server = { of: process, at, value };
  return value;
}
