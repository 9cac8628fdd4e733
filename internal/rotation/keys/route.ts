import { KEY_STEPS, type KeyRotationSpec, type KeyStep } from '../../../api/v1alpha1/index.ts';
import { CURRENT_KEY_DOCUMENT } from '../../../api/v1alpha1/key-source.ts';
import { type Cipher, cipherLabel, type EncryptionLayout, isLocalKey } from '../../../pkg/machineconfig/index.ts';
import type { EncryptionKey } from '../../../pkg/pki/index.ts';
import { ciphersOf, clashes, distinct, includesCipher, KeyConflictError, refuseSharedNames } from './adopt.ts';
import { isPreSecretboxKey } from './contract.ts';
import { freshName, predecessorIn, TALOS_KEY_NAME, temporaryName } from './key-name.ts';
import { ciphersFor, ruleFor, selectRules, writerFor } from './resources.ts';

/** How far a node's key config has got: `Before` the rotation, or at one of its steps. */
export type Position = 'Before' | KeyStep;

/** `Before`, followed by the steps of a key rotation in order. */
export const POSITIONS: readonly Position[] = ['Before', ...KEY_STEPS];

/**
 * The encryption configs that a rotation passes through, one for each of `POSITIONS`. The list ends after `Remove` if
 * the new key needs no temporary name.
 */
export type Route = readonly EncryptionLayout[];

/** The key material from which a rotation's encryption configs are planned. */
export interface NewKey {
  readonly secret: EncryptionKey['secret'];
  /** Extra keys that every API server keeps for reading. */
  readonly readKeys: readonly EncryptionKey[];
  /** The encryption config from which the final key names are taken. Defaults to the nodes' config. */
  readonly namedAs?: EncryptionLayout;
}

/** The encryption config at a step, or the final config if the rotation ends before that step. */
export function layoutAt(route: Route, position: Position): EncryptionLayout {
  return route[POSITIONS.indexOf(position)] ?? finalLayout(route);
}

/** The encryption config at the end of the rotation. */
export function finalLayout(route: Route): EncryptionLayout {
  return route.at(-1) ?? [];
}

/** Whether a step takes keys away, so that stored objects must be rewritten first. */
export function isRemoval(position: Position | undefined): boolean {
  return position === 'Remove' || position === 'RemoveTemporaryName';
}

/** The keys of one encryption config that another lacks. */
export function keysLost(from: EncryptionLayout, to: EncryptionLayout): Cipher[] {
  return ciphersOf(from).filter((cipher) => cipher.provider !== 'identity' && !includesCipher(ciphersOf(to), cipher));
}

/**
 * Whether a config that talosctl generates from the bundle alone would lack a key or a rule of this encryption config.
 * `hasAescbc` says that the bundle holds its key in the aescbc field.
 */
export function needsPatch(layout: EncryptionLayout, hasAescbc: boolean = false): boolean {
  const keys = ciphersOf(layout).filter(({ provider }) => provider !== 'identity');
  const isGenerated =
    keys.every((key) => cipherLabel(key) === `secretbox:${TALOS_KEY_NAME}`) ||
    (hasAescbc && keys.every(isPreSecretboxKey));
  return !isGenerated || layout.some(({ resources }) => resources.join() !== 'secrets');
}

/** The parts of a spec that determine the planned encryption configs, as comparable text. */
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
 * Plans the encryption config of every step. Nodes one step apart can always read what the other writes. If an old key
 * has the new key's name, the new key first takes a temporary one (docs/adr/0012-temporary-key-name.md).
 *
 * @throws {KeyConflictError}
 */
export function planRoute(before: EncryptionLayout, spec: KeyRotationSpec, key: NewKey): Route {
  const target = targetOf(key.namedAs ?? before, spec, key);
  const readKeys = key.readKeys.map((cipher) => ({ holder: 'the supplied read keys', cipher }));
  refuseSharedNames([...readKeys, { holder: 'the request', cipher: target }]);
  refuseSharedNames([...readKeys, ...ciphersOf(before).map((cipher) => ({ holder: 'the cluster', cipher }))]);
  if (target.provider === 'kms' && ciphersOf(before).some((cipher) => clashes(cipher, target))) {
    throw new KeyConflictError(
      `${cipherLabel(target)} is in use with another endpoint; give the new provider a new name`,
    );
  }
  const rules = selectRules(before, spec.resources ?? []);
  // Find the rule for Secrets. It gets the KMS provider's name without a suffix, because the next rotation reads the
  // provider from that rule.
  const home = rules.findIndex(({ resources }) => resources === ruleFor(rules, 'secrets')?.resources);
  const finals = rules.map(({ resources: [resource = ''], ciphers }, index): Cipher => {
    if (index === home) return target;
    if (target.provider === 'kms') return ownKmsName(target, index);
    if (key.namedAs !== undefined) return successorIn(ciphersFor(key.namedAs, resource), {}, key) ?? target;
    return successorIn(ciphers, spec, key) ?? target;
  });
  const held = [...ciphersOf(before), ...key.readKeys];
  const isTaken = finals.some((final) => isLocalKey(final) && held.some((cipher) => clashes(cipher, final)));

  const steps = rules.map(({ ciphers, encrypts }, index): readonly (readonly Cipher[])[] => {
    const plain = ciphers.filter(({ provider }) => provider === 'identity');
    if (!encrypts) return [ciphers, ciphers, plain, plain, plain];
    const final = finals[index] ?? target;
    const first = isTaken && isLocalKey(final) ? { ...final, name: temporaryName(final, held) } : final;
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

/** The key that will write Secrets. */
function targetOf(layout: EncryptionLayout, spec: KeyRotationSpec, key: NewKey): Cipher {
  const current = writerFor(layout, 'secrets');
  const provider = spec.provider ?? (spec.kms === undefined ? current.provider : 'kms');
  if (provider === 'kms') return kmsOf(current, spec);
  if (spec.kms !== undefined) throw new KeyConflictError(`kms is set, but the provider is ${provider}`);
  const fresh = { provider: provider === 'identity' ? 'secretbox' : provider, name: '', secret: key.secret } as const;
  const name = spec.keyName ?? freshName(fresh, !spec.retainKeys && key.readKeys.length === 0);
  return successorIn(ciphersFor(layout, 'secrets'), spec, key) ?? { ...fresh, name };
}

/** Gives the new key the name and provider of the key that it replaces. `undefined` if the request rules that out. */
function successorIn(ciphers: readonly Cipher[], spec: KeyRotationSpec, key: NewKey): Cipher | undefined {
  // The new key inherits no name if old keys stay on the nodes, because they keep theirs. With `namedAs`, the read-only
  // keys already have other names.
  const keepsOthers = Boolean(spec.retainKeys) || (key.readKeys.length > 0 && key.namedAs === undefined);
  const old = keepsOthers || spec.keyName !== undefined ? undefined : predecessorIn(ciphers, spec);
  return old && { ...old, secret: key.secret };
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

/** Gives a KMS provider a separate name for this rule, because Kubernetes allows each name only once in the config. */
function ownKmsName(kms: Extract<Cipher, { provider: 'kms' }>, rule: number): Cipher {
  return { ...kms, name: `${kms.name}-rule${rule}` };
}

function refuseRepeatedKms(layout: EncryptionLayout): void {
  const labels = layout.flatMap(({ ciphers }) => ciphers.filter(({ provider }) => provider === 'kms').map(cipherLabel));
  const repeated = labels.find((label, index) => labels.indexOf(label) !== index);
  if (repeated !== undefined)
    throw new KeyConflictError(`${repeated} is in use in another rule; give the new provider a new name`);
}
