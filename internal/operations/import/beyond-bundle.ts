import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { LEGACY_KEYS } from '../../../pkg/machineconfig/encryption-rules.ts';
import {
  cipherFingerprint,
  cipherId,
  type EncryptionLayout,
  layoutPatch,
  MachineConfigError,
  readJoinSecrets,
  readLayout,
  readMachineConfig,
} from '../../../pkg/machineconfig/index.ts';
import { type Certificate, type EncryptionKey, isIntermediate } from '../../../pkg/pki/index.ts';
import { ciphersOf, clashes } from '../../rotation/keys/adopt.ts';
import { PATCH_CONTRACT } from '../../rotation/keys/contract.ts';
import { ENCRYPTION_PATCH_DOCUMENT } from '../../store/index.ts';

/** What a control plane's config has that a bundle has no field for. */
export interface BeyondBundle {
  /** The text of `encryption-patch.yaml`, if the store needs one. It holds keys. */
  readonly encryptionPatch?: string | undefined;
  /** What the store cannot hold, and what that means for a regenerated config. */
  readonly warnings: readonly string[];
}

/** Finds the settings in a machine config that the imported bundle cannot hold. Warnings refer to it by `node`. */
export function beyondBundle(config: string, bundle: SecretsBundle, node: string): BeyondBundle {
  const where = `the config of ${node}`;
  const { encryptionPatch, warnings } = encryptionBeyond(config, bundle, where);
  const hasIdentity = readJoinSecrets(config, where).clusterIdentity !== undefined;
  return {
    encryptionPatch,
    warnings: [...warnings, ...(hasIdentity ? [] : [NO_IDENTITY]), ...trustBeyond(config, node)],
  };
}

const NO_IDENTITY =
  'the cluster has no cluster.id and cluster.secret. The bundle has them because talosctl gen config requires them, and Ichor does not add them to the nodes. A regenerated config adds them, which has no effect while discovery is off. The key of etcd backups derives from them, so keep a copy of the bundle';

/**
 * Finds the etcd encryption settings in a machine config that the bundle cannot hold, and returns a patch or warnings.
 */
export function encryptionBeyond(config: string, bundle: SecretsBundle, where: string): BeyondBundle {
  let layout: EncryptionLayout;
  try {
    layout = readLayout(config, where);
  } catch (error) {
    if (!(error instanceof MachineConfigError)) throw error;
    return {
      warnings: [`${error.message}. Ichor cannot store or rotate this encryption config, so keep your own copy`],
    };
  }
  const held = LEGACY_KEYS.flatMap(({ field, provider, name }): EncryptionKey[] => {
    const secret = bundle[field];
    return secret === undefined ? [] : [{ provider, name, secret }];
  });
  const ciphers = ciphersOf(layout).filter(({ provider }) => provider !== 'identity');
  if (ciphers.length === 0)
    return {
      warnings: ['the cluster does not encrypt Secrets in etcd. A regenerated config would turn encryption on'],
    };
  // Write no patch if the node has a different key under the same name. It would hide that the bundle is out of date.
  const unused = held.filter((key) => !ciphers.map(cipherFingerprint).includes(cipherFingerprint(key)));
  if (unused.some((key) => ciphers.some((cipher) => clashes(cipher, key)))) return { warnings: [] };
  const hasAescbc = bundle.aescbcEncryptionSecret !== undefined;
  if (isGeneratedFrom(layout, held)) return { warnings: held.length > 1 ? [TWO_KEYS] : hasAescbc ? [AESCBC_KEY] : [] };
  return {
    encryptionPatch: layoutPatch(layout),
    warnings: [
      `a bundle cannot describe the cluster's encryption, so its keys and rules are in the document ${ENCRYPTION_PATCH_DOCUMENT}. Add that patch to every control plane config that you generate, with ${PATCH_CONTRACT}`,
    ],
  };
}

const AESCBC_KEY =
  'the cluster encrypts with aescbc. talosctl gen config writes that key only with --talos-version v1.2, and a control plane without it cannot read Secrets. To move to secretbox, rotate etcd-encryption with --provider secretbox';

const TWO_KEYS =
  'the cluster has both a secretbox and an aescbc key, and talosctl gen config refuses a bundle with both. Rotating etcd-encryption leaves one key';

/** Whether this encryption config is the one that Talos would generate from these keys alone. */
function isGeneratedFrom([rule, ...others]: EncryptionLayout, keys: readonly EncryptionKey[]): boolean {
  if (rule?.resources.join() !== 'secrets' || others.length > 0) return false;
  const ciphers = rule.ciphers.at(-1)?.provider === 'identity' ? rule.ciphers.slice(0, -1) : rule.ciphers;
  return ciphers.map(cipherId).join() === keys.map(cipherId).join();
}

/**
 * Warns about CAs and service-account keys that a node trusts and a bundle cannot hold. This is not an error, because
 * one that the user added looks like one from a rotation in progress.
 */
function trustBeyond(config: string, node: string): string[] {
  const view = readMachineConfig(config, `the config of ${node}`);
  const extra = (what: string, fingerprint: string): string =>
    `${node} also accepts the ${what} ${fingerprint.slice(0, 16)}, which a bundle cannot hold. If it is yours, keep it in a config patch. If a rotation is in progress, import again after it finishes`;
  const cas = (['talos', 'kubernetes', 'etcd', 'aggregator'] as const).flatMap((target) => {
    const ca = view[target];
    if (ca === undefined) return [];
    const accepted = ca.accepted ?? [];
    const [issuing, next]: readonly (Certificate | undefined)[] =
      'bundle' in ca ? ca.bundle.filter((each) => !accepted.includes(each)) : [ca.issuing, ...ca.besideIssuing];
    const isChain = issuing !== undefined && isIntermediate(issuing) && next?.subject === issuing.issuer;
    return [
      ...accepted
        .filter(({ fingerprint }) => fingerprint !== issuing?.fingerprint)
        .map(({ fingerprint }) => extra(`${target} CA`, fingerprint)),
      ...(isChain
        ? [
            `${node} has a certificate chain in the field of its ${target} CA, and the bundle holds only the first certificate. To rotate that CA, first remove the others from the field`,
          ]
        : []),
    ];
  });
  return [...cas, ...(view.serviceAccount?.accepted ?? []).map((key) => extra('service-account key', key))];
}
