import { parse } from 'yaml';
import { coversResource } from '../../pkg/kube/index.ts';
import { once } from './kube/shared.ts';
import type { SimMachine } from './machine.ts';
import type { World } from './world.ts';

/** An encryption key. Stored values start with its provider and name, so those must match as well as its bytes. */
export interface StorageKey {
  readonly provider: string;
  readonly name: string;
  /** The key in base64, or the plugin's endpoint for KMS. */
  readonly secret: string;
}

/** One rule of an EncryptionConfiguration. New values are encrypted with the first key. */
export interface StorageRule {
  readonly resources: readonly string[];
  readonly keys: readonly StorageKey[];
}

interface WrittenRule {
  readonly resources?: readonly string[];
  readonly providers?: readonly Record<string, WrittenProvider | null>[];
}

interface WrittenProvider {
  readonly keys?: readonly Omit<StorageKey, 'provider'>[];
  readonly name?: string;
  readonly endpoint?: string;
}

/** No encryption. */
export const IDENTITY: StorageKey = { provider: 'identity', name: '', secret: '' };

/** The config fields for encryption keys before Talos 1.14, and the name that Talos gives the key in each. */
const LEGACY_FIELDS = [
  { provider: 'secretbox', name: 'key2', field: /^ +secretboxEncryptionSecret: ["']?([\w+/=]+)/m },
  { provider: 'aescbc', name: 'key1', field: /^ +aescbcEncryptionSecret: ["']?([\w+/=]+)/m },
];

/** Reads the encryption-at-rest rules of a machine config, independently of Ichor's own config parser. */
export const storageRulesOf = once((config): readonly StorageRule[] => {
  const document = config.split(/^---.*$/m).find((text) => /^kind: ["']?KubeEtcdEncryptionConfig/m.test(text));
  if (document !== undefined) return rulesOfDocument(document);
  const keys = LEGACY_FIELDS.flatMap(({ field, ...key }) => {
    const secret = field.exec(config)?.[1];
    return secret === undefined ? [] : [{ ...key, secret }];
  });
  return [{ resources: ['secrets'], keys: [...keys, IDENTITY] }];
});

const rulesOfDocument = once((document): readonly StorageRule[] => {
  const { config } = parse(document) as { config?: { resources?: readonly WrittenRule[] } };
  return (config?.resources ?? []).map(({ resources, providers }) => ({
    resources: resources ?? [],
    keys: (providers ?? [])
      .flatMap((entry) => Object.entries(entry))
      .flatMap(([provider, body]) =>
        (body?.keys ?? [{ name: body?.name ?? '', secret: body?.endpoint ?? '' }]).map(({ name, secret }) => ({
          provider,
          name,
          secret,
        })),
      ),
  }));
});

/** Every key of a machine config, in order. */
export const storageKeysOf = once((config): readonly StorageKey[] =>
  storageRulesOf(config).flatMap(({ keys }) => keys.filter(({ provider }) => provider !== 'identity')),
);

/** The keys that a machine's API server loaded for a resource when it started. */
export function keysFor(
  machine: SimMachine,
  resource: { readonly group: string; readonly plural: string },
): readonly StorageKey[] {
  const rules = machine.plane?.apiServer.storageRules ?? [];
  return rules.find((rule) => rule.resources.some((pattern) => coversResource(pattern, resource)))?.keys ?? [IDENTITY];
}

/** Whether a value written with one key can be read with the other. */
export function isSameKey(a: StorageKey, b: StorageKey): boolean {
  return a.provider === b.provider && a.name === b.name && a.secret === b.secret;
}

const SECRETS = { group: '', plural: 'secrets' };

function canDecrypt(machine: SimMachine, secret: StorageKey): boolean {
  return keysFor(machine, SECRETS).some((loaded) => isSameKey(loaded, secret));
}

/**
 * Whether an API server has listed every Secret since it started, as its `informer-sync` check requires. One Secret
 * that it cannot decrypt fails the list. A server that has passed the check once stays ready.
 */
export function hasSyncedSecrets({ kubernetes: { secrets, storage } }: World, machine: SimMachine): boolean {
  const server = machine.plane?.apiServer;
  if (server === undefined || server.syncedInstance === server.instance) return true;
  const written = [...storage.atRest.values()].filter(
    ({ resource, namespace, name }) => resource.plural === SECRETS.plural && storage.find(resource, namespace, name),
  );
  if (![...secrets.values(), ...written.map(({ key }) => key)].every((key) => canDecrypt(machine, key))) return false;
  server.syncedInstance = server.instance;
  return true;
}

/** Stores a Secret in kube-system through a machine's API server, which must be able to read the value that it replaces. */
export function writeSecret(world: World, through: SimMachine, name: string): void {
  const { secrets } = world.kubernetes;
  const [key] = keysFor(through, SECRETS);
  const before = secrets.get(name);
  if (key === undefined || !world.etcd.isHealthy(through)) return;
  if (before === undefined || canDecrypt(through, before)) secrets.set(name, key);
}
