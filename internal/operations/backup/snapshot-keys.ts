import { type Census, type CensusGroup, directoriesOf, isUnder } from '../../../pkg/etcd/index.ts';
import {
  type Cipher,
  cipherFingerprint,
  cipherId,
  cipherLabel,
  type EncryptionLayout,
  IDENTITY,
  isLocalKey,
  type LayoutRule,
} from '../../../pkg/machineconfig/index.ts';
import type { EncryptionKey } from '../../../pkg/pki/index.ts';
import type { KeyReference, NeededKey } from '../../store/backup-catalog.ts';

type Groups = Pick<Census, 'groups'>;

/**
 * The keys to try on a snapshot, likeliest first. Each is also tried as aescbc and aesgcm, because the bundle stores
 * its key as secretbox whichever provider uses it.
 */
export function keysToTry(keys: readonly EncryptionKey[]): EncryptionKey[] {
  const asAes = keys.flatMap((key) => (['aescbc', 'aesgcm'] as const).map((provider) => ({ ...key, provider })));
  return distinct([...keys, ...asAes]);
}

/**
 * Adapts an encryption config so that it decrypts a snapshot. `groups` must come from a scan that tried the known keys.
 * A key that decrypts objects replaces a key of the same name that decrypts none, and unused read keys are left out.
 */
export function layoutThatReads(base: EncryptionLayout, { groups }: Groups): EncryptionLayout {
  const isCovered = groups.every((group) => !keyOf(group) || base.some((rule) => mayCover(rule, group)));
  // Add a wildcard rule for encrypted objects that no rule covers, since an etcd path may not name their API group.
  const rules = isCovered ? base : [...base, { resources: ['*.*'], ciphers: [IDENTITY] }];
  const ruleOf = (group: CensusGroup): LayoutRule | undefined => rules.find((rule) => mayCover(rule, group));

  return rules.map((rule) => {
    const needed = groups.filter((group) => mayCover(rule, group)).flatMap((group) => keyOf(group) ?? []);
    const isUsed = (cipher: Cipher): boolean =>
      isLocalKey(cipher)
        ? needed.some((key) => cipherId(key) === cipherId(cipher))
        : cipher.provider === 'kms' && groups.some((group) => isUnder(group, storedName(cipher)));
    const [first = IDENTITY] = rule.ciphers;
    const writer = isUsed(first) ? first : (needed.find((key) => cipherLabel(key) === cipherLabel(first)) ?? first);
    const readsPlain =
      rule.ciphers.some(({ provider }) => provider === 'identity') ||
      groups.some((group) => group.provider === 'identity' && group.directory !== '' && ruleOf(group) === rule);
    const ciphers = [writer, ...rule.ciphers.filter(isUsed), ...needed, ...(readsPlain ? [IDENTITY] : [])];
    return { resources: rule.resources, ciphers: distinct(ciphers) };
  });
}

/** Lists the keys in an encryption config and in a snapshot, each with the number of objects that it encrypts. */
export function neededKeys(layout: EncryptionLayout, { groups }: Groups): NeededKey[] {
  const ciphers = layout.flatMap((rule) => rule.ciphers);
  const needed = new Map<string, NeededKey>();
  const need = (key: Omit<NeededKey, 'objects'>, objects: number): void => {
    const id = JSON.stringify(key);
    needed.set(id, { ...key, objects: objects + (needed.get(id)?.objects ?? 0) });
  };
  for (const key of ciphers.filter(isLocalKey)) need(referenceTo(key), 0);
  for (const group of groups.filter(({ provider }) => provider !== 'identity')) {
    const cipher = keyOf(group) ?? ciphers.find((each) => each.provider === 'kms' && isUnder(group, storedName(each)));
    const reference = cipher ? referenceTo(cipher) : { provider: group.provider, name: group.keyName };
    need({ ...reference, kmsKeyId: group.kmsKeyId }, group.count);
  }
  return [...needed.values()];
}

/** Whether a key that a snapshot needs is neither a known local key nor a known KMS plugin. */
export function isUnknownKey({ fingerprint, endpoint }: KeyReference): boolean {
  return fingerprint === undefined && endpoint === undefined;
}

export function referenceTo(cipher: Cipher): KeyReference {
  const { provider, name } = cipher;
  if (isLocalKey(cipher)) return { provider, name, fingerprint: cipherFingerprint(cipher) };
  return cipher.provider === 'kms' ? { provider, name, endpoint: cipher.endpoint } : { provider, name };
}

/** The key that decrypted a group of etcd objects, under the name that kube-apiserver looks it up by. */
function keyOf(group: CensusGroup): EncryptionKey | undefined {
  const { openedBy, keyName } = group;
  if (openedBy === undefined) return undefined;
  const { provider, secret } = openedBy;
  return { provider, secret, name: isUnder(group, storedName(openedBy)) ? openedBy.name : keyName };
}

/**
 * Whether an encryption rule may apply to a group of etcd objects. With a custom `--etcd-prefix`, `directory` is the
 * empty string, and any rule may apply.
 */
function mayCover({ resources }: LayoutRule, { directory }: CensusGroup): boolean {
  return resources.some((resource) => {
    if (directory === '' || resource === '*.*') return true;
    const [plural = '', ...rest] = resource.split('.');
    const directories = directoriesOf({ group: rest.join('.'), plural });
    // A lone `*` stands for built-in resources, whose etcd paths do not include their API group.
    return directories.some((each) =>
      each === '*' ? !directory.includes('.') : [directory, directory.replace(/\/.*/, '/*')].includes(each),
    );
  });
}

function storedName({ provider, name }: Cipher): { provider: string; keyName: string } {
  return { provider, keyName: name };
}

function distinct<T extends Cipher>(ciphers: readonly T[]): T[] {
  return [...new Map(ciphers.map((cipher) => [cipherId(cipher), cipher])).values()];
}
