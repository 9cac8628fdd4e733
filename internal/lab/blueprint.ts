import { randomBytes, randomInt } from 'node:crypto';
import { CA_TARGETS, type CaTarget } from '../../api/v1alpha1/index.ts';
import { type BundleDocument, bundleFromParts } from '../../pkg/bundle/index.ts';
import { talosHas } from '../../pkg/machineconfig/talos-versions.ts';
import {
  type CertificateAndKey,
  type CreateCaOptions,
  createCa,
  createServiceAccountKey,
  Secret,
} from '../../pkg/pki/index.ts';
import { shapeFor } from '../simulator/configuration.ts';
import { type Placement, writeConfiguration } from '../simulator/index.ts';
import { KUBERNETES_PORT, type LabAddresses } from './addresses.ts';

/** The secrets and configs that a lab's nodes start with. */
export interface Blueprint {
  readonly clusterName: string;
  readonly bundle: BundleDocument;
  readonly placements: readonly Placement[];
}

/** The size, Talos version and addresses of a new lab. */
export interface BlueprintOptions {
  readonly controlPlanes: number;
  readonly workers: number;
  /** Talos version, such as `1.14.1`. It determines the config format. */
  readonly talosVersion: string;
  readonly addresses: LabAddresses;
  /** The current time, in milliseconds since the epoch. */
  readonly now: number;
}

/** Name of a lab's cluster. */
export const CLUSTER_NAME = 'lab';

/** A new cluster: new secrets, and a configuration for every machine as `talosctl gen config` lays it out. */
export async function newBlueprint(options: BlueprintOptions): Promise<Blueprint> {
  const bundle = await newBundle(options.now, () =>
    talosHas(options.talosVersion, 'strongerCas') ? { algorithm: 'ecdsa-p384' } : {},
  );
  return { clusterName: CLUSTER_NAME, bundle, placements: placementsOf(bundle, options) };
}

/** Gives every node a name and an address, and generates its machine config from the bundle. */
export function placementsOf({ bundle }: BundleDocument, options: BlueprintOptions): Placement[] {
  const shape = shapeFor(options.talosVersion);
  return slotsOf(options).map(({ name, role, address }) => ({
    name,
    role,
    address,
    config: writeConfiguration({
      role,
      shape,
      bundle,
      hostname: name,
      clusterName: CLUSTER_NAME,
      endpoint: endpointUrl(options.addresses),
    }),
  }));
}

/** The name, role and address of every node in a new lab, control planes first. */
export function slotsOf(
  options: Pick<BlueprintOptions, 'controlPlanes' | 'workers' | 'addresses'>,
): Omit<Placement, 'config'>[] {
  const { controlPlanes, workers, addresses } = options;
  const numbers = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);
  return [
    ...numbers(controlPlanes).map((number) => ({
      name: `cp${number}`,
      role: 'controlplane' as const,
      address: addresses.controlPlane(number),
    })),
    ...numbers(workers).map((number) => ({
      name: `w${number}`,
      role: 'worker' as const,
      address: addresses.worker(number),
    })),
  ];
}

/** URL of the cluster's endpoint. */
export function endpointUrl({ endpoint }: LabAddresses): string {
  return `https://${endpoint}:${KUBERNETES_PORT}`;
}

/** The type and PEM label of a CA's key, and when the CA is valid. */
export type CaKey = Partial<Pick<CreateCaOptions, 'algorithm' | 'keyLabel' | 'now' | 'validityMs'>>;

/** New secrets, as `talosctl gen secrets` makes them. `keyOf` chooses other keys than the usual ones. */
export async function newBundle(now: number, keyOf: (target: CaTarget) => CaKey = () => ({})): Promise<BundleDocument> {
  const cas = new Map<CaTarget, CertificateAndKey>();
  for (const target of CA_TARGETS) cas.set(target, await createCa(target, { now, ...keyOf(target) }));
  const ca = (target: CaTarget): CertificateAndKey => {
    const found = cas.get(target);
    if (found === undefined) throw new Error(`no CA was made for ${target}`);
    return found;
  };
  const parts = {
    clusterId: `${randomBytes(32).toString('base64url')}=`,
    clusterSecret: Secret.of('cluster-secret', randomBytes(32).toString('base64')),
    bootstrapToken: Secret.of('token', newToken()),
    trustdToken: Secret.of('token', newToken()),
    secretboxEncryptionSecret: Secret.of('encryption-key', randomBytes(32).toString('base64')),
    talos: ca('talos'),
    kubernetes: ca('kubernetes'),
    etcd: ca('etcd'),
    aggregator: ca('kubernetes-aggregator'),
    // Use ECDSA instead of Talos's RSA 4096, which takes seconds to generate.
    serviceAccount: await createServiceAccountKey({ algorithm: 'ecdsa-p256' }),
  };
  return bundleFromParts(parts, { path: 'secrets.yaml' });
}

const TOKEN_LETTERS = 'abcdefghijklmnopqrstuvwxyz0123456789';

/** A bootstrap token in the form of kubeadm, `abcdef.0123456789abcdef`. */
export function newToken(): string {
  const letters = (count: number): string =>
    Array.from({ length: count }, () => TOKEN_LETTERS[randomInt(TOKEN_LETTERS.length)]).join('');
  return `${letters(6)}.${letters(16)}`;
}
