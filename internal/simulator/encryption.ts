import { parse } from 'yaml';
import { coversResource } from '../../pkg/kube/index.ts';
import { once } from './kube/shared.ts';
import type { SimMachine } from './machine.ts';
import type { World } from './world.ts';

/** An encryption key. Stored values start with its provider and name, so those must match as well as its bytes. */
export interface StorageKey {
  readonly provider: string;
  readonly name: string;
  /** For KMS, the plugin's endpoint. */
  readonly secret: string;
}

/** One rule of an EncryptionConfiguration. The first key writes. */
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

/** The fields before Talos 1.14, with the names that Talos gives their keys. */
const LEGACY_FIELDS = [
  { provider: 'secretbox', name: 'key2', field: /^ +secretboxEncryptionSecret: ["']?([\w+/=]+)/m },
  { provider: 'aescbc', name: 'key1', field: /^ +aescbcEncryptionSecret: ["']?([\w+/=]+)/m },
];

/** The rules of a machine config, read independently of the product's own parser. */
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

/** Stores a Secret in kube-system through the API server of a machine, under its write key. */
export function writeSecret(world: World, through: SimMachine, name: string): void {
  const [key] = keysFor(through, { group: '', plural: 'secrets' });
  if (key !== undefined && world.etcd.isHealthy(through)) world.kubernetes.secrets.set(name, key);
}
