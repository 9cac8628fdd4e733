import { cipherLabel, type EncryptionLayout, isLocalKey } from '../../../pkg/machineconfig/index.ts';
import type { EncryptionKey } from '../../../pkg/pki/index.ts';
import { distinct, includesCipher } from '../keys/adopt.ts';
import { TALOS_KEY_NAME } from '../keys/key-name.ts';
import { ruleFor } from '../keys/resources.ts';

// A ciphertext names its key. A node that has the current key under another name can read nothing, and the other nodes
// cannot read what it writes. A repair first gives every control plane the key under every name in use. A key rotation
// then moves the objects to one name and removes the other names.

/** A control plane that writes Secrets with the current key. */
export interface NamingPlane {
  readonly name: string;
  /** The current key under each name that the node has for it. The first entry encrypts. */
  readonly keys: readonly EncryptionKey[];
  readonly isReady: boolean;
  /** Whether the node's config can give the key another name. Before Talos 1.14, it cannot. */
  readonly canRename: boolean;
  /** Whether the node also has a key that the store does not know, and that a key rotation would replace. */
  readonly hasOwnKeys: boolean;
}

/** What is known about the names of the current key. */
export interface Naming {
  readonly planes: readonly NamingPlane[];
  /** The current key under each name in the store's encryption patch. Empty if there is no patch. */
  readonly stored: readonly EncryptionKey[];
  /** The key names that objects in etcd use, the commonest first. Read only if no API server can read the Secrets. */
  readonly inEtcd: readonly EncryptionKey[];
}

/** The names that a repair gives the current key. */
export interface KeyNames {
  /** The key under every name that each control plane needs. The first entry encrypts. */
  readonly all: readonly EncryptionKey[];
  /** The control planes that lack a name in `all`, or do not encrypt with its first entry. */
  readonly lacking: readonly string[];
  /** The control planes with a key name that can be removed only after the objects are rewritten. */
  readonly withOtherNames: readonly string[];
  /** How each control plane differs. */
  readonly differences: ReadonlyMap<string, string>;
}

/**
 * Compares the key names of the control planes. Without a patch, the correct name is the one that stored objects use.
 */
export function keyNamesOf({ planes, stored, inEtcd }: Naming): KeyNames | undefined {
  const ready = planes.filter(({ isReady }) => isReady);
  const wanted = stored[0] ?? commonestWriter(ready) ?? inEtcd[0] ?? commonestWriter(planes);
  if (wanted === undefined || planes.length === 0) return undefined;
  const writers = distinct(planes.flatMap(({ keys }) => keys.slice(0, 1))).filter(isLocalKey);
  // Keep encrypting under the present name if all control planes use it and any is ready. None of them could read the
  // new name yet.
  const writer = (ready.length > 0 && writers.length === 1 && writers[0]) || wanted;
  const all = distinct([writer, wanted, ...stored, ...planes.flatMap(({ keys }) => keys), ...inEtcd]).filter(
    isLocalKey,
  );
  const lacking = planes.filter(
    ({ keys, canRename }) => canRename && (!writesWith(keys, writer) || keys.length < all.length),
  );
  const othersOn = ({ keys }: NamingPlane): EncryptionKey[] =>
    keys.filter((key) => !includesCipher([wanted, ...stored], key));
  const isMisnamed = (plane: NamingPlane): boolean => othersOn(plane).length > 0 || !writesWith(plane.keys, wanted);
  const withOtherNames = planes.some(({ hasOwnKeys }) => hasOwnKeys) ? [] : planes.filter(isMisnamed);

  const differences = planes.flatMap((plane): [string, string][] => {
    const { name, keys } = plane;
    if (!lacking.includes(plane) && !withOtherNames.includes(plane)) return [];
    if (!writesWith(keys, wanted))
      return [[name, `has the current key as ${labelsOf(keys.slice(0, 1))}, not as ${cipherLabel(wanted)}`]];
    if (isMisnamed(plane))
      return [[name, `also has the current key as ${labelsOf(othersOn(plane))}, which objects in etcd may need`]];
    return [[name, `cannot read what was written as ${labelsOf(all.filter((key) => !includesCipher(keys, key)))}`]];
  });
  return {
    all,
    lacking: lacking.map(({ name }) => name),
    withOtherNames: withOtherNames.map(({ name }) => name),
    differences: new Map(differences),
  };
}

function writesWith(keys: readonly EncryptionKey[], key: EncryptionKey): boolean {
  return includesCipher(keys.slice(0, 1), key);
}

/** The write key name that most control planes use. A tie goes to the name that talosctl generates. */
function commonestWriter(planes: readonly NamingPlane[]): EncryptionKey | undefined {
  const writers = planes.flatMap(({ keys }) => keys.slice(0, 1));
  const weight = (key: EncryptionKey): number =>
    writers.filter((each) => writesWith([each], key)).length + (key.name === TALOS_KEY_NAME ? 0.5 : 0);
  return writers.toSorted((a, b) => weight(b) - weight(a))[0];
}

function labelsOf(keys: readonly EncryptionKey[]): string {
  return keys.map(cipherLabel).join(', ');
}

/**
 * An encryption config with the current key under all of these names, in the rule for Secrets and in every rule with
 * the same write key.
 */
export function withKeyNames(layout: EncryptionLayout, names: readonly EncryptionKey[]): EncryptionLayout {
  const home = ruleFor(layout, 'secrets');
  const [old] = home?.ciphers ?? [];
  if (old === undefined || !isLocalKey(old) || !names[0]?.secret.equals(old.secret)) return layout;
  return layout.map((rule) => {
    if (!includesCipher(rule.ciphers.slice(0, 1), old)) return rule;
    return { ...rule, ciphers: distinct([...names, ...rule.ciphers.slice(1)]) };
  });
}
