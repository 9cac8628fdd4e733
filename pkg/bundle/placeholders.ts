import { hkdfSync } from 'node:crypto';
import { Secret } from '../pki/index.ts';
import type { SecretsBundle } from './bundle.ts';

/** The secrets that a placeholder is derived from. */
export type Seed = Pick<SecretsBundle, 'talos' | 'trustdToken' | 'bootstrapToken'>;

/**
 * 32 bytes in base64 for a field that `talosctl gen config` requires and a valid cluster may lack. Every import of the
 * same cluster derives the same value, and nobody can derive it without the key of the Talos CA.
 */
export function placeholder({ talos, trustdToken, bootstrapToken }: Seed, field: string): string {
  const material = [talos.key.expose().replaceAll(/\s/g, ''), trustdToken.expose(), bootstrapToken.expose()].join('\n');
  return Buffer.from(hkdfSync('sha256', material, '', `ichor placeholder ${field}`, 32)).toString('base64');
}

/** The cluster identity, with a placeholder for each half that is missing. Talos needs one only for discovery. */
export function identityOr(
  seed: Seed,
  id: string | undefined,
  secret: string | undefined,
): Pick<SecretsBundle, 'clusterId' | 'clusterSecret'> {
  return {
    clusterId: id ?? placeholder(seed, 'cluster.id'),
    clusterSecret: Secret.of('cluster-secret', secret ?? placeholder(seed, 'cluster.secret')),
  };
}
