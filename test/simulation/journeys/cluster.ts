import { hash } from 'node:crypto';
import {
  addSecrets,
  BRISK,
  createMint,
  createVirtualClock,
  foundWorld,
  MEASURED,
  type Mint,
  type Placement,
  type World,
  writeConfiguration,
} from '../../../internal/simulator/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { createServiceAccountKey, Secret } from '../../../pkg/pki/index.ts';
import { anIntermediate } from '../../builders/certificates.ts';
import { withThirdCa } from '../ports/third-ca.ts';
import { learningMint } from '../sample/learning-mint.ts';
import type { ClusterSpec, Past } from './journey.ts';

const stock = await createMint(4);
const YEAR_MS = 365 * 86_400_000;

/** A bundle that the user made. It shares no secret with the cluster's bundle, or with a bundle of another `number`. */
async function ownBundle(number: number): Promise<SecretsBundle> {
  const bytes = (offset: number): string => Buffer.alloc(32, number * 16 + offset).toString('base64');
  return {
    clusterId: bytes(1),
    clusterSecret: Secret.of('cluster-secret', hash('sha256', bytes(2), 'base64')),
    bootstrapToken: Secret.of('token', `boot0${number}.${'0123456789abcde'}${number}`),
    trustdToken: Secret.of('token', `talos${number}.${'fedcba987654321'}${number}`),
    secretboxEncryptionSecret: Secret.of('encryption-key', bytes(3)),
    talos: stock.ca('talos', number),
    kubernetes: stock.ca('kubernetes', number),
    etcd: stock.ca('etcd', number),
    aggregator: stock.ca('kubernetes-aggregator', number),
    serviceAccount: await createServiceAccountKey({ algorithm: 'ecdsa-p256' }),
  };
}

export const OWN_BUNDLES: Readonly<Record<number, SecretsBundle>> = { 1: await ownBundle(1), 2: await ownBundle(2) };

async function firstBundle(past: Past | undefined): Promise<SecretsBundle> {
  const { bundle } = stock.bundle();
  if (past === 'shared-ca') return { ...bundle, etcd: bundle.kubernetes };
  if (past !== 'intermediate-ca') return bundle;
  const validity = { notBefore: stock.startsAt - YEAR_MS, notAfter: stock.startsAt + YEAR_MS };
  return { ...bundle, kubernetes: await anIntermediate('kubernetes', validity) };
}

function withPast(config: string, past: Past | undefined): string {
  switch (past) {
    case 'owners-ca': {
      const crt = Buffer.from(stock.ca('talos', 3).certificate.pem).toString('base64');
      return config.replace('    certSANs:', `    acceptedCAs:\n        - crt: ${crt}\n    certSANs:`);
    }
    case 'third-ca':
      return withThirdCa(config);
    case 'aescbc':
      return config.replace('secretboxEncryptionSecret:', 'aescbcEncryptionSecret:');
    case 'aesgcm':
      return config.replace('- secretbox:', '- aesgcm:');
    case 'no-identity':
      return config.replace(/^ {4}id: .*\n {4}secret: .*\n/m, '');
    default:
      return config;
  }
}

/** A healthy simulated cluster with a few Secrets. Its nodes can issue from any CA that they are sent. */
export async function createCluster(seed: number, spec: ClusterSpec): Promise<World<Mint>> {
  const { controlPlanes, workers, shape, past, version } = spec;
  const clock = createVirtualClock(stock.startsAt);
  const mint: Mint = learningMint(stock, () => clock);
  const bundle = await firstBundle(past);
  const placements = Array.from({ length: controlPlanes + workers }, (_, index): Placement => {
    const role = index < controlPlanes ? 'controlplane' : 'worker';
    const name = index < controlPlanes ? `cp${index + 1}` : `w${index + 1 - controlPlanes}`;
    const config = withPast(writeConfiguration({ role, shape, bundle, hostname: name }), past);
    return { name, role, config, address: `10.5.${role === 'worker' ? 1 : 0}.${index + 1}` };
  });
  await mint.learn?.(placements[0] as never, placements[0]?.config ?? '');
  const world = foundWorld({ seed, clock, mint, bundle, placements, version, timing: { ...MEASURED, ...BRISK } });
  addSecrets(world, 3);
  return world;
}
