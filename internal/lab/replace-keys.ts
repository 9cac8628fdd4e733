import { randomBytes } from 'node:crypto';
import { CA_TARGETS } from '../../api/v1alpha1/index.ts';
import {
  type BundleDocument,
  bundleFromParts,
  caOf,
  joinSecretsOf,
  type SecretsBundle,
} from '../../pkg/bundle/index.ts';
import {
  isLocalKey,
  readJoinSecrets,
  readLayout,
  readMachineConfig,
  renderJoinSecrets,
  restoreCas,
  setSigner,
} from '../../pkg/machineconfig/index.ts';
import { type CertificateAndKey, isKeyAlgorithm, keyLabel, Secret } from '../../pkg/pki/index.ts';
import { type CaKey, newBundle } from './blueprint.ts';
import { LabError } from './lab-error.ts';

/** A bundle and the configurations that belong to it. */
export interface Copy {
  readonly document: BundleDocument;
  readonly configurations: readonly string[];
}

const WHERE = 'the copied configuration';

/** A token or a cluster secret as talosctl generates it. A hand-written one may equal other text of a config. */
const GENERATED = /^([a-z0-9]{6}\.[a-z0-9]{16}|[\w+/-]{43}=)$/;

/**
 * Copies a cluster with new secrets. Every CA, key and token is replaced in the bundle and in the configs, also where a
 * config has another one than the bundle. Everything else is unchanged, each CA's key type, label and expiry included.
 * Errors: `refused` if a private key of the real cluster would remain in a config.
 */
export async function replaceKeys(
  { document, configurations }: Copy,
  { now, talosVersion }: { readonly now: number; readonly talosVersion: string },
): Promise<Copy> {
  const old = document.bundle;
  const encryptionKeys = newEncryptionKeys(old, configurations);
  const next = await newSecrets(old, encryptionKeys, now);
  const realCas = [
    ...CA_TARGETS.map((target) => caOf(old, target).certificate.fingerprint),
    ...configurations.flatMap(signingCas),
  ];
  const texts = [...copiesOf(old, next), ...encryptionKeys];
  const changed = configurations.map((text) =>
    texts.reduce((all, [from, to]) => all.replaceAll(from, to), withFieldsOf(next, text, realCas, talosVersion)),
  );
  for (const text of changed) refuseRemains(old, [...encryptionKeys.keys()], text);
  return { document: bundleFromParts(next, { path: document.path }), configurations: changed };
}

/** A new key of the same length for each encryption key. Those of an encryption patch are only in the configs. */
function newEncryptionKeys(old: SecretsBundle, configurations: readonly string[]): Map<string, string> {
  const inBundle = [old.secretboxEncryptionSecret, old.aescbcEncryptionSecret].flatMap((key) => key?.expose() ?? []);
  return new Map(
    [...inBundle, ...configurations.flatMap(encryptionKeysIn)].map((key) => [
      key,
      randomBytes(Buffer.from(key, 'base64').length).toString('base64'),
    ]),
  );
}

function encryptionKeysIn(text: string): string[] {
  const ciphers = readLayout(text, WHERE).flatMap((rule) => rule.ciphers);
  return ciphers.filter(isLocalKey).map(({ secret }) => secret.expose());
}

async function newSecrets(old: SecretsBundle, keys: ReadonlyMap<string, string>, now: number): Promise<SecretsBundle> {
  const { bundle } = await newBundle(now, (target) => caLike(caOf(old, target)));
  const { secretboxEncryptionSecret: _new, ...fresh } = bundle;
  const [secretbox, aescbc] = [old.secretboxEncryptionSecret, old.aescbcEncryptionSecret].map(
    (key) => key && keys.get(key.expose()),
  );
  return {
    ...fresh,
    ...(secretbox && { secretboxEncryptionSecret: Secret.of('encryption-key', secretbox) }),
    ...(aescbc && { aescbcEncryptionSecret: Secret.of('encryption-key', aescbc) }),
  };
}

function caLike({ certificate: { algorithm, notBefore, notAfter }, key }: CertificateAndKey): CaKey {
  return {
    // A bundle can also hold RSA keys of a size that Ichor does not generate.
    algorithm: isKeyAlgorithm(algorithm) ? algorithm : 'rsa-4096',
    keyLabel: keyLabel(key),
    now: notBefore,
    validityMs: notAfter - notBefore,
  };
}

function signingCas(text: string): string[] {
  const { talos, kubernetes, aggregator, etcd } = readMachineConfig(text, WHERE);
  return [talos.issuing, kubernetes.issuing, aggregator?.issuing, etcd?.bundle[0]].flatMap(
    (ca) => ca?.fingerprint ?? [],
  );
}

/** Writes the CAs, the service-account key, the tokens and the identity into the fields that the config has for them. */
function withFieldsOf(next: SecretsBundle, text: string, realCas: readonly string[], talosVersion: string): string {
  const options = { talosVersion, where: WHERE };
  const cas = CA_TARGETS.map((target) => ({ target, ca: caOf(next, target) }));
  const withCas = restoreCas(text, cas, realCas, options);
  const signs = readMachineConfig(text, WHERE).serviceAccount !== undefined;
  const withKeys = signs ? setSigner(withCas, next.serviceAccount, options) : withCas;
  const { clusterIdentity, ...tokens } = joinSecretsOf(next);
  const hasIdentity = readJoinSecrets(text, WHERE).clusterIdentity !== undefined;
  return renderJoinSecrets(withKeys, { ...tokens, ...(hasIdentity && { clusterIdentity }) }, WHERE);
}

/** Search-and-replace pairs (old, new) for copies outside the fields, as in an inline manifest. */
function copiesOf(old: SecretsBundle, next: SecretsBundle): (readonly [string, string])[] {
  const pem = (text: string): string => Buffer.from(text).toString('base64');
  const tokens = (['clusterSecret', 'bootstrapToken', 'trustdToken'] as const).map(
    (name) => [old[name].expose(), next[name].expose()] as const,
  );
  return [
    ...CA_TARGETS.flatMap((target): [string, string][] => [
      [pem(caOf(old, target).certificate.pem), pem(caOf(next, target).certificate.pem)],
      [pem(caOf(old, target).key.expose()), pem(caOf(next, target).key.expose())],
    ]),
    [pem(old.serviceAccount.privateKey.expose()), pem(next.serviceAccount.privateKey.expose())],
    ...tokens.filter(([from]) => GENERATED.test(from)),
  ];
}

function refuseRemains(old: SecretsBundle, encryptionKeys: readonly string[], text: string): void {
  const keys = [...CA_TARGETS.map((target) => caOf(old, target).key), old.serviceAccount.privateKey];
  const remains = keys.some((key) => {
    const pem = key.expose();
    const body = pem.split('\n').filter((line) => line !== '' && !line.startsWith('-----'));
    return text.includes(Buffer.from(pem).toString('base64')) || body.some((line) => text.includes(line));
  });
  if (!remains && !encryptionKeysIn(text).some((key) => encryptionKeys.includes(key))) return;
  throw new LabError(
    'refused',
    'a private key of the real cluster would stay in a copied machine configuration; expected all of them to be replaced',
    'Look for it in comments, files and inline manifests. Remove it from a copy of the configuration, or pass --no-replace-keys to rehearse with the real keys.',
  );
}
