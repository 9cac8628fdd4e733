import type { KeyIdentity } from '../../../api/v1alpha1/index.ts';
import {
  type Cipher,
  cipherFingerprint,
  cipherId,
  cipherLabel,
  type EncryptionLayout,
  type LayoutRule,
} from '../../../pkg/machineconfig/index.ts';

/** The nodes' encryption configs, or the request, allow no safe rotation. */
export class KeyConflictError extends Error {
  override readonly name: string = 'KeyConflictError';
}

/** The encryption config of one control plane. */
export interface NodeLayout {
  readonly name: string;
  readonly layout: EncryptionLayout;
}

/**
 * Merges the control planes' encryption configs, which differ if a manual rotation was left unfinished. The result
 * reads with every key of every node and writes with a key that all of them have, so nodes can take it in any order.
 */
export function adoptLayouts(found: readonly NodeLayout[]): EncryptionLayout {
  const nodes = withoutRemovedKeys(found);
  const [first] = nodes;
  if (first === undefined) throw new KeyConflictError('no control plane was found');
  const other = nodes.find(({ layout }) => resourcesText(layout) !== resourcesText(first.layout));
  if (other !== undefined) {
    throw new KeyConflictError(
      `${first.name} has encryption rules for ${resourcesText(first.layout)}, but ${other.name} for ${resourcesText(other.layout)}`,
    );
  }
  refuseSharedNames(nodes.flatMap(({ name, layout }) => ciphersOf(layout).map((cipher) => ({ holder: name, cipher }))));
  return first.layout.map(({ resources }, index) =>
    mergeRule(
      resources,
      nodes.map(({ layout }) => layout[index]?.ciphers ?? []),
    ),
  );
}

/**
 * Leaves out an old key whose removal is unfinished. During a key removal, some nodes already have the write key under
 * its final name, while the others still have the old key under that name. No object needs the old key, or the updated
 * nodes could not read that object.
 */
function withoutRemovedKeys(nodes: readonly NodeLayout[]): readonly NodeLayout[] {
  const writers = nodes.flatMap(({ layout }) => layout.flatMap(({ ciphers }) => ciphers.slice(0, 1)));
  const isWriteKey = (cipher: Cipher): boolean =>
    writers.some((writer) => cipherFingerprint(writer) === cipherFingerprint(cipher));
  const renamed = nodes.flatMap(({ layout }) => ciphersOf(layout)).filter(isWriteKey);
  const isKept = (cipher: Cipher): boolean => isWriteKey(cipher) || !renamed.some((each) => clashes(each, cipher));
  return nodes.map(({ name, layout }) => ({
    name,
    layout: layout.map((rule) => ({ ...rule, ciphers: rule.ciphers.filter(isKept) })),
  }));
}

function mergeRule(resources: readonly string[], lists: readonly (readonly Cipher[])[]): LayoutRule {
  const writers = lists.flatMap((list) => list.slice(0, 1));
  const shared = writers.filter((each) => lists.every((list) => includesCipher(list, each)));
  const writer = shared.find(({ provider }) => provider !== 'identity') ?? shared[0];
  if (writer !== undefined) return { resources, ciphers: distinct([writer, ...lists.flat()]) };
  throw new KeyConflictError(
    `the control planes write ${resources.join(', ')} with ${distinct(writers).map(cipherLabel).join(' and ')}, and none of these keys is on all of them`,
  );
}

/** Throws if two different keys have the same name, because a ciphertext identifies its key only by name. */
export function refuseSharedNames(held: readonly { readonly holder: string; readonly cipher: Cipher }[]): void {
  for (const { holder, cipher } of held) {
    const other = held.find((each) => clashes(each.cipher, cipher));
    if (other !== undefined) {
      throw new KeyConflictError(
        `${cipherLabel(cipher)} names one key in ${holder} and a different key in ${other.holder}`,
      );
    }
  }
}

/** Identifies a cipher without revealing its key. */
export function identityOf(cipher: Cipher): KeyIdentity {
  return { provider: cipher.provider, name: cipher.name, fingerprint: cipherFingerprint(cipher) };
}

/** Whether two different keys have the same name. */
export function clashes(a: Cipher, b: Cipher): boolean {
  return cipherLabel(a) === cipherLabel(b) && cipherId(a) !== cipherId(b);
}

/** Whether the list has this key under this name. */
export function includesCipher(list: readonly Cipher[], cipher: Cipher): boolean {
  return list.map(cipherId).includes(cipherId(cipher));
}

/** Removes duplicate ciphers, keeping the order of first appearance. */
export function distinct(ciphers: readonly Cipher[]): Cipher[] {
  return [...new Map(ciphers.map((cipher) => [cipherId(cipher), cipher])).values()];
}

/** Every distinct cipher in an encryption config. */
export function ciphersOf(layout: EncryptionLayout): Cipher[] {
  return distinct(layout.flatMap(({ ciphers }) => ciphers));
}

function resourcesText(layout: EncryptionLayout): string {
  return layout.map(({ resources }) => `[${resources.join(', ')}]`).join(', ');
}
