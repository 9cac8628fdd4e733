import { X509Certificate } from 'node:crypto';
import { gunzipSync } from 'node:zlib';
import { isCaTarget, type Target } from '../../../api/v1alpha1/index.ts';
import { caOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type EncryptionKey, isSearchable, isTokenOf, Secret } from '../../../pkg/pki/index.ts';

/** Enough for a certificate in a machine config in compressed, encoded user data in an encoded JSON document. */
const LAYERS = 4;
/** How many bytes may be decompressed from one value. */
const INFLATED_BYTES = 4 * 2 ** 20;

const BASE64 = /[A-Za-z0-9+/]{28,}(?:\r?\n *[A-Za-z0-9+/]+(?==|\r?\n|$))*/g;
const CERTIFICATE = /-----BEGIN CERTIFICATE-----([^-]+)-----END/g;
const TOKEN = /(?<![\w-])eyJ[\w-]+\.[\w-]+\.[\w-]+/g;

/** `secret`: a value with a secret itself, such as a bundle. `credential`: one with only a certificate or a token. */
export type Copy = 'secret' | 'credential';

/**
 * Returns a function that finds, in a value, the current secret of one of `targets`, or a certificate or token that it
 * signed. It looks inside base64 and gzip.
 */
export function copyMatcher(
  bundle: SecretsBundle,
  encryptionKeys: readonly EncryptionKey[],
  targets: readonly Target[],
): (value: Buffer) => Copy | undefined {
  const needles = targets.flatMap((target) => needlesOf(bundle, encryptionKeys, target));
  const cas = targets.filter(isCaTarget).map((target) => new X509Certificate(caOf(bundle, target).certificate.der));
  const isOwnToken = (token: string): boolean =>
    attempt(() => isTokenOf(Secret.of('bearer-token', token), bundle.serviceAccount)) === true;
  const isOwnCertificate = (body: string): boolean =>
    attempt(() => {
      const found = new X509Certificate(Buffer.from(body, 'base64'));
      return cas.some((ca) => found.raw.equals(ca.raw) || (found.issuer === ca.subject && found.verify(ca.publicKey)));
    }) === true;
  const hasCredential = (text: string): boolean =>
    (cas.length > 0 && [...text.matchAll(CERTIFICATE)].some(([, body = '']) => isOwnCertificate(body))) ||
    (targets.includes('service-account') && [...text.matchAll(TOKEN)].some(([token]) => isOwnToken(token)));
  return (value) =>
    attempt(() => {
      const texts = [...textsIn(value, LAYERS, { bytes: INFLATED_BYTES })];
      if (texts.some((text) => needles.some((needle) => text.includes(needle)))) return 'secret';
      return texts.some(hasCredential) ? 'credential' : undefined;
    });
}

function needlesOf(bundle: SecretsBundle, encryptionKeys: readonly EncryptionKey[], target: Target): string[] {
  // One line of a PEM block matches at any indentation.
  const lineOf = (pem: string): string[] => [...(/^[A-Za-z0-9+/]{64}/m.exec(pem) ?? [])];
  if (isCaTarget(target)) return lineOf(caOf(bundle, target).key.expose());
  return {
    'service-account': lineOf(bundle.serviceAccount.privateKey.expose()),
    'etcd-encryption': encryptionKeys.map(({ secret }) => secret.expose()),
    'talos-token': [bundle.trustdToken.expose()],
    'bootstrap-token': [bundle.bootstrapToken.expose()],
    'cluster-identity': [bundle.clusterSecret.expose()],
  }[target].filter(isSearchable);
}

/** The value as text, and every text that is encoded in it. Binary data yields nothing. */
function* textsIn(value: Buffer, layers: number, room: { bytes: number }): Generator<string> {
  const plain = value[0] === 0x1f && value[1] === 0x8b ? inflated(value, room) : value;
  if (plain.subarray(0, 256).some((byte) => byte < 0x09)) return;
  // Undo the escaped line ends of a JSON or YAML string.
  const text = plain.toString('latin1').replaceAll(/\\{1,4}[rn]/g, '\n');
  yield text;
  if (layers > 0)
    for (const [run] of text.matchAll(BASE64)) yield* textsIn(Buffer.from(run, 'base64'), layers - 1, room);
}

function inflated(value: Buffer, room: { bytes: number }): Buffer {
  const plain = attempt(() => gunzipSync(value, { maxOutputLength: room.bytes }));
  room.bytes -= plain?.length ?? room.bytes;
  return plain ?? Buffer.alloc(0);
}

/** Anyone may have written the value, so one that does not parse is no error. */
function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
