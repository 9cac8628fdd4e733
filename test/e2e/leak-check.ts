import { createDecipheriv, createPrivateKey, sign } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { xsalsa20 } from '@noble/ciphers/salsa.js';
import { parse } from 'yaml';
import { folderOf } from '../support/folder.ts';
import { succeeded } from '../talos/clients.ts';
import type { TalosCluster } from '../talos/cluster.ts';
import type { RigMachine } from '../talos/machine.ts';
import { clientCertificate, grpcConnection, type Pair, pemOf, reviewSelf } from './leak-clients.ts';

// Tries every secret of an old secrets.yaml on the test cluster. It imports nothing from internal/ or pkg/, so that a
// bug there cannot hide itself. The cluster's talosconfig and kubeconfig must be current.

export const NINE_SECRETS = [
  ...['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator', 'etcd-encryption', 'service-account'],
  ...['talos-token', 'bootstrap-token', 'cluster-identity'],
] as const;

/** The result of trying one leaked secret against one service. */
export interface LeakTrial {
  readonly secret: (typeof NINE_SECRETS)[number];
  /** The service and node that were tried, such as `apid on w1`. */
  readonly where: string;
  readonly works: boolean;
  readonly answer: string;
}

type Answer = Pick<LeakTrial, 'works' | 'answer'>;
type Ca = { crt: string; key: string };

interface Bundle {
  cluster: { id: string; secret: string };
  secrets: { bootstraptoken: string; secretboxencryptionsecret?: string; aescbcencryptionsecret?: string };
  trustdinfo: { token: string };
  certs: { os: Ca; k8s: Ca; etcd: Ca; k8saggregator: Ca; k8sserviceaccount: { key: string } };
}

const VERSION = '/machine.MachineService/Version';
const ATTEMPTS = 10;

/** Tries every leaked secret. Only an explicit refusal counts as refused, and an unclear response makes this throw. */
export async function tryLeakedSecrets(cluster: TalosCluster, secretsYaml: string): Promise<LeakTrial[]> {
  const bundle: Bundle = parse(secretsYaml);
  const { certs } = bundle;
  const talosAdmin = await clientCertificate(certs.os, '/O=os:admin');
  const admin = await clientCertificate(certs.k8s, '/O=system:masters/CN=leak-check');
  const etcdClient = await clientCertificate(certs.etcd, '/CN=leak-check');
  const proxy = await clientCertificate(certs.k8saggregator, '/CN=front-proxy-client');
  const forged = await forgeToken(cluster, certs.k8sserviceaccount.key);
  const bearer = (token: string) => ({ headers: { authorization: `Bearer ${token}` } });
  const trials: LeakTrial[] = [];
  for (const machine of cluster.machines) {
    const { name, address, number } = machine;
    const attempt = async (secret: LeakTrial['secret'], what: string, ask: () => Promise<Answer>) => {
      const where = `${what} on ${name}`;
      trials.push({ secret, where, ...(await repeated(`${secret} at ${where}`, ask)) });
    };
    await attempt('talos', 'apid', () => tryCertificate(`${address}:50000`, talosAdmin, VERSION));
    await attempt('cluster-identity', 'discovery', () => tryIdentity(cluster, machine, bundle));
    if (machine.role === 'worker') continue;
    const atApiServer = (secret: LeakTrial['secret'], as: Parameters<typeof reviewSelf>[1]) =>
      attempt(secret, 'kube-apiserver', () => tryApiServer(cluster.apiServers[number - 1] ?? '', as));
    await atApiServer('kubernetes', admin);
    await atApiServer('kubernetes-aggregator', { ...proxy, headers: { 'x-remote-user': 'leak-check' } });
    await atApiServer('service-account', bearer(forged));
    await atApiServer('bootstrap-token', bearer(bundle.secrets.bootstraptoken));
    await attempt('etcd', 'etcd', () =>
      tryCertificate(`${address}:2379`, etcdClient, '/etcdserverpb.Maintenance/Status'),
    );
    await attempt('talos-token', 'trustd', () => tryTrustd(address, bundle.trustdinfo.token));
    await attempt('etcd-encryption', 'a new snapshot', () => trySnapshot(cluster, machine, bundle));
  }
  return trials;
}

/** The secrets that work in at least one place. */
export function workingSecrets(trials: readonly LeakTrial[]): LeakTrial['secret'][] {
  return NINE_SECRETS.filter((secret) => trials.some((trial) => trial.secret === secret && trial.works));
}

/** An admin connection to one node's apid, which has made a call. */
export interface HeldConnection extends Disposable {
  /** Whether a new call on the same connection succeeds. */
  makesCalls(): Promise<boolean>;
}

export async function holdApidConnection({ address }: RigMachine, secretsYaml: string): Promise<HeldConnection> {
  const { certs }: Bundle = parse(secretsYaml);
  const connection = grpcConnection(`${address}:50000`, await clientCertificate(certs.os, '/O=os:admin'));
  const status = await connection.call(VERSION);
  if (status !== 0) throw new Error(`apid at ${address} answered gRPC status ${status}`);
  return {
    makesCalls: () =>
      connection.call(VERSION).then(
        (next) => next === 0,
        (error: Error) => {
          // Throw on a timeout, because a call that hangs does not show that the connection was closed.
          if (error.name === 'AbortError') throw error;
          return false;
        },
      ),
    [Symbol.dispose]: connection[Symbol.dispose],
  };
}

async function repeated(what: string, ask: () => Promise<Answer>): Promise<Answer> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await ask();
    } catch (cause) {
      if (attempt === ATTEMPTS) throw new Error(`no clear answer for ${what}: ${cause}`, { cause });
      await sleep(1_000);
    }
  }
}

async function tryCertificate(address: string, client: Pair, path: string): Promise<Answer> {
  using connection = grpcConnection(address, client);
  try {
    const status = await connection.call(path);
    if (status === 0) return { works: true, answer: 'the call succeeded' };
    throw new Error(`gRPC status ${status}`);
  } catch (error) {
    const [alert] = /alert (unknown ca|bad certificate)/.exec(String(error)) ?? [];
    if (alert === undefined) throw error;
    return { works: false, answer: `TLS ${alert}` };
  }
}

async function tryApiServer(server: string, as: Parameters<typeof reviewSelf>[1]): Promise<Answer> {
  const status = await reviewSelf(server, as);
  if (status !== 201 && status !== 401) throw new Error(`HTTP ${status}`);
  return { works: status === 201, answer: `HTTP ${status}` };
}

/**
 * Tries a Talos token on trustd. The CSR is empty, so an accepted token gets InvalidArgument (3) and a refused one
 * Unauthenticated (16).
 */
async function tryTrustd(address: string, token: string): Promise<Answer> {
  using connection = grpcConnection(`${address}:50001`);
  const status = await connection.call('/securityapi.SecurityService/Certificate', undefined, { token });
  if (status !== 3 && status !== 16) throw new Error(`gRPC status ${status}`);
  return { works: status === 3, answer: `gRPC status ${status}` };
}

/** Builds a service-account token that has the claims of a real one and is signed with the leaked key. */
async function forgeToken(cluster: TalosCluster, base64: string): Promise<string> {
  const real = succeeded('kubectl create token', await cluster.kubectl(['create', 'token', 'default']));
  const key = createPrivateKey(pemOf(base64));
  const header = { alg: key.asymmetricKeyType === 'rsa' ? 'RS256' : 'ES256' };
  const signed = `${Buffer.from(JSON.stringify(header)).toString('base64url')}.${real.split('.')[1]}`;
  return `${signed}.${sign('sha256', Buffer.from(signed), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
}

/** No server checks the cluster identity, so it counts as refused once no node uses its ID or its secret. */
async function tryIdentity(cluster: TalosCluster, { address }: RigMachine, bundle: Bundle): Promise<Answer> {
  const result = await cluster.talosctl(['get', 'discoveryconfig', '-o', 'json'], { node: address });
  const { serviceClusterID: id, serviceEncryptionKey: key } = JSON.parse(succeeded('talosctl get', result)).spec;
  if (!id || !key?.length) throw new Error('the node has loaded no identity');
  const secret = typeof key === 'string' ? key : Buffer.from(key).toString('base64');
  const used = [...(id === bundle.cluster.id ? ['ID'] : []), ...(secret === bundle.cluster.secret ? ['secret'] : [])];
  return {
    works: used.length > 0,
    answer: `the node uses ${used.length > 0 ? `the ${used.join(' and ')}` : 'neither half'}`,
  };
}

/**
 * Tries the leaked encryption key on an etcd snapshot. It scans raw bytes, so old revisions and free pages count too.
 */
async function trySnapshot(cluster: TalosCluster, { address }: RigMachine, bundle: Bundle): Promise<Answer> {
  await using folder = await folderOf({});
  const file = join(folder.path, 'snapshot');
  succeeded('talosctl etcd snapshot', await cluster.talosctl(['etcd', 'snapshot', file], { node: address }));
  const bytes = await readFile(file);
  const values = [...bytes.toString('latin1').matchAll(/k8s:enc:(secretbox|aescbc):v1:[^:]{1,64}:/g)];
  if (values.length === 0) throw new Error('the snapshot has no encrypted value');
  const { secretboxencryptionsecret: secretbox, aescbcencryptionsecret: aescbc } = bundle.secrets;
  const opened = values.filter(({ 0: prefix, 1: provider, index }) => {
    const key = provider === 'secretbox' ? secretbox : aescbc;
    const body = bytes.subarray(index + prefix.length, index + prefix.length + 64);
    if (key === undefined || body.length < 64) return false;
    const start = (provider === 'secretbox' ? secretboxStart : aescbcStart)(Buffer.from(key, 'base64'), body);
    return /^(k8s\0|\{"api)/.test(Buffer.from(start).toString('latin1'));
  });
  return { works: opened.length > 0, answer: `opens ${opened.length} of ${values.length} values` };
}

/**
 * Decrypts the start of a secretbox value. The value is a 24-byte nonce, a 16-byte tag and the ciphertext, which starts
 * 32 bytes into the key stream.
 */
function secretboxStart(key: Buffer, body: Buffer): Uint8Array {
  return xsalsa20(key, body.subarray(0, 24), Buffer.concat([Buffer.alloc(32), body.subarray(40)])).subarray(32);
}

function aescbcStart(key: Buffer, body: Buffer): Uint8Array {
  const decipher = createDecipheriv(`aes-${key.length * 8}-cbc`, key, body.subarray(0, 16));
  return decipher.setAutoPadding(false).update(body.subarray(16, 32));
}
