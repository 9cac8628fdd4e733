import { Secret } from '../pki/index.ts';
import { fieldAt, isMapping, listAt, stringAt } from '../yaml/index.ts';
import type { SecretsBundle } from './bundle.ts';
import { placeholder, type Seed } from './placeholders.ts';

type Fields = Pick<SecretsBundle, 'secretboxEncryptionSecret' | 'aescbcEncryptionSecret'>;

/**
 * Derives a bundle's encryption key fields from a machine config. `talosctl gen config` needs exactly one key, and
 * knows only secretbox and aescbc. A 32-byte key of another provider goes into the secretbox field, as it does after a
 * rotation. If there is no usable key, as with KMS, that field gets a placeholder.
 *
 * @param root the v1alpha1 document, with each other document under its kind
 */
export function encryptionFieldsOf(root: unknown, seed: Seed): Fields {
  const legacy = (field: string): string | undefined => stringAt(root, 'cluster', field) || undefined;
  const [secretbox, aescbc] = [legacy('secretboxEncryptionSecret'), legacy('aescbcEncryptionSecret')];
  if (secretbox !== undefined || aescbc !== undefined) return fields(secretbox, aescbc);

  const ciphers = ciphersIn(listAt(root, 'KubeEtcdEncryptionConfig', 'config', 'resources'));
  if (ciphers.length === 0) return {};
  const key = ciphers.find(
    ({ provider, secret = '' }) => provider === 'aescbc' || Buffer.from(secret, 'base64').length === 32,
  );
  if (key?.provider === 'aescbc') return fields(undefined, key.secret);
  return fields(key?.secret ?? placeholder(seed, 'secretboxencryptionsecret'), undefined);
}

/** The first key of each provider but `identity`, starting with the rule for Secrets. A KMS provider has no `secret`. */
function ciphersIn(rules: readonly unknown[]): { provider: string; secret: string | undefined }[] {
  const isForSecrets = (rule: unknown): boolean => listAt(rule, 'resources').includes('secrets');
  return [...rules.filter(isForSecrets), ...rules.filter((rule) => !isForSecrets(rule))]
    .flatMap((rule) => listAt(rule, 'providers').filter(isMapping))
    .flatMap((entry) =>
      Object.keys(entry)
        .filter((provider) => provider !== 'identity' && isMapping(fieldAt(entry, provider)))
        .map((provider) => ({ provider, secret: stringAt(listAt(entry, provider, 'keys')[0], 'secret') })),
    );
}

function fields(secretbox: string | undefined, aescbc: string | undefined): Fields {
  return {
    ...(secretbox !== undefined && { secretboxEncryptionSecret: Secret.of('encryption-key', secretbox) }),
    ...(aescbc !== undefined && { aescbcEncryptionSecret: Secret.of('encryption-key', aescbc) }),
  };
}
