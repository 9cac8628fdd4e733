import { KEY_STEPS, type KeyRotationSpec, type KeyStep } from '../../../api/v1alpha1/index.ts';
import { CURRENT_KEY_DOCUMENT } from '../../../api/v1alpha1/key-source.ts';
import {
  type Cipher,
  cipherFingerprint,
  cipherLabel,
  type EncryptionLayout,
  isLocalKey,
} from '../../../pkg/machineconfig/index.ts';
import type { EncryptionKey } from '../../../pkg/pki/index.ts';
import { ciphersOf, clashes, distinct, includesCipher, KeyConflictError, refuseSharedNames } from './adopt.ts';
import { isPreSecretboxKey } from './contract.ts';
import { ruleFor, selectRules, writerFor } from './resources.ts';

/** The only key name that `talosctl gen config` produces. */
export const TALOS_KEY_NAME = 'key2';

/** The config before the rotation, or that of one of its steps. */
export type Position = 'Before' | KeyStep;

/** All positions, in order. */
export const POSITIONS: readonly Position[] = ['Before', ...KEY_STEPS];

/** The encryption layout at each of `POSITIONS`. It ends after `Remove` if the new key needs no temporary name. */
export type Route = readonly EncryptionLayout[];

/** The key material that a route is planned with. */
export interface NewKey {
  readonly secret: EncryptionKey['secret'];
  /** Extra keys that every API server keeps for reading. */
  readonly readKeys: readonly EncryptionKey[];
}

/** The layout at a position, or the final one if the route ends earlier. */
export function layoutAt(route: Route, position: Position): EncryptionLayout {
  return route[POSITIONS.indexOf(position)] ?? finalLayout(route);
}

/** The layout that the rotation leaves behind. */
export function finalLayout(route: Route): EncryptionLayout {
  return route.at(-1) ?? [];
}

/** Whether a step takes keys away, so that stored objects must be rewritten first. */
export function isRemoval(position: Position | undefined): boolean {
  return position === 'Remove' || position === 'RemoveTemporaryName';
}

/** The keys of one layout that another lacks. */
export function keysLost(from: EncryptionLayout, to: EncryptionLayout): Cipher[] {
  return ciphersOf(from).filter((cipher) => cipher.provider !== 'identity' && !includesCipher(ciphersOf(to), cipher));
}

/** Whether a config generated from the bundle alone would lack a key or a rule of this layout. */
export function needsPatch(layout: EncryptionLayout): boolean {
  const generated = ['identity', `secretbox:${TALOS_KEY_NAME}`];
  return layout.some(
    ({ resources, ciphers }) =>
      resources.join() !== 'secrets' || ciphers.some((cipher) => !generated.includes(cipherLabel(cipher))),
  );
}

/** The parts of a spec that determine the route, as comparable text. */
export function routeRequest({
  provider,
  kms,
  keyName,
  keyFrom,
  resources = [],
  retainKeys = 0,
}: KeyRotationSpec): string {
  return JSON.stringify([
    provider,
    kms?.name,
    kms?.endpoint,
    keyName,
    keyFrom?.document,
    resources.toSorted(),
    retainKeys,
  ]);
}

/**
 * Plans every layout of a rotation. Nodes at two neighbouring positions can always read what the other writes. If an
 * old key has the new key's name, the new key first takes a temporary one (docs/adr/0012-temporary-key-name.md).
 *
 * @throws {KeyConflictError}
 */
export function planRoute(before: EncryptionLayout, spec: KeyRotationSpec, key: NewKey): Route {
  const target = targetOf(writerFor(before, 'secrets'), spec, key);
  const readKeys = key.readKeys.map((cipher) => ({ holder: 'the supplied read keys', cipher }));
  refuseSharedNames([...readKeys, { holder: 'the request', cipher: target }]);
  refuseSharedNames([...readKeys, ...ciphersOf(before).map((cipher) => ({ holder: 'the cluster', cipher }))]);
  const isTaken = ciphersOf(before).some((cipher) => clashes(cipher, target));
  if (isTaken && target.provider === 'kms') {
    throw new KeyConflictError(
      `${cipherLabel(target)} is in use with another endpoint; give the new provider a new name`,
    );
  }
  const rules = selectRules(before, spec.resources ?? []);
  // The next rotation takes the current provider from this rule, so it must be the one with the plain KMS name.
  const home = rules.findIndex(({ resources }) => resources === ruleFor(rules, 'secrets')?.resources);

  const steps = rules.map(({ ciphers, encrypts }, index): readonly (readonly Cipher[])[] => {
    const plain = ciphers.filter(({ provider }) => provider === 'identity');
    if (!encrypts) return [ciphers, ciphers, plain, plain, plain];
    const final = target.provider === 'kms' && index !== home ? ownKmsName(target, index) : target;
    const first = isTaken && isLocalKey(final) ? { ...final, name: temporaryName(final) } : final;
    const old = ciphers.filter((cipher) => isLocalKey(cipher) && cipherLabel(cipher) !== cipherLabel(final));
    const kept = [...old.slice(0, spec.retainKeys ?? 0), ...key.readKeys, ...plain];
    return [
      [...ciphers.slice(0, 1), first, ...ciphers, ...key.readKeys],
      [first, ...ciphers, ...key.readKeys],
      [first, final, ...kept],
      [final, first, ...kept],
      [final, ...kept],
    ];
  });
  const layouts = KEY_STEPS.slice(0, isTaken ? undefined : KEY_STEPS.indexOf('Remove') + 1).map((_, step) =>
    rules.map(({ resources }, index) => ({ resources, ciphers: distinct(steps[index]?.[step] ?? []) })),
  );
  layouts.forEach(refuseRepeatedKms);
  return [before, ...layouts];
}

function targetOf(current: Cipher, spec: KeyRotationSpec, { secret, readKeys }: NewKey): Cipher {
  const provider = spec.provider ?? (spec.kms === undefined ? defaultProvider(current) : 'kms');
  if (provider === 'kms') return kmsOf(current, spec);
  if (spec.kms !== undefined) throw new KeyConflictError(`kms is set, but the provider is ${provider}`);
  const key = { provider: provider === 'identity' ? 'secretbox' : provider, name: TALOS_KEY_NAME, secret } as const;
  const isGenerated = key.provider === 'secretbox' && !spec.retainKeys && readKeys.length === 0;
  return { ...key, name: spec.keyName ?? (isGenerated ? TALOS_KEY_NAME : `key-${shortId(key)}`) };
}

/** Clusters from before Talos 1.3 have aescbc `key1`, which nobody chose and talosctl no longer generates. */
function defaultProvider(current: Cipher): Cipher['provider'] {
  return isPreSecretboxKey(current) ? 'secretbox' : current.provider;
}

function kmsOf(current: Cipher, { kms, keyName, keyFrom }: KeyRotationSpec): Cipher {
  if (keyName !== undefined || (keyFrom !== undefined && keyFrom.document !== CURRENT_KEY_DOCUMENT))
    throw new KeyConflictError('keyName and keyFrom cannot be used with the provider kms');
  if (kms !== undefined) {
    const { name, endpoint, timeoutSeconds } = kms;
    return { provider: 'kms', name, endpoint, ...(timeoutSeconds !== undefined && { timeout: `${timeoutSeconds}s` }) };
  }
  if (current.provider === 'kms') return current;
  throw new KeyConflictError('the provider kms needs the name and endpoint of a plugin');
}

/** Kubernetes allows a KMS provider's name only once in the whole config. */
function ownKmsName(kms: Extract<Cipher, { provider: 'kms' }>, rule: number): Cipher {
  return { ...kms, name: `${kms.name}-rule${rule}` };
}

function refuseRepeatedKms(layout: EncryptionLayout): void {
  const labels = layout.flatMap(({ ciphers }) => ciphers.filter(({ provider }) => provider === 'kms').map(cipherLabel));
  const repeated = labels.find((label, index) => labels.indexOf(label) !== index);
  if (repeated !== undefined)
    throw new KeyConflictError(`${repeated} is in use in another rule; give the new provider a new name`);
}

/** The name that a key has while an old key still has its final one. */
export function temporaryName(key: Cipher): string {
  return `ichor-${shortId(key)}`;
}

function shortId(cipher: Cipher): string {
  return cipherFingerprint(cipher).slice(0, 12);
}
