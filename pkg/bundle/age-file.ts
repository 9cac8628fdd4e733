import { BundleError } from './error.ts';

/** The header of an age file, which can be read without decrypting it (format: age-encryption.org/v1). */
export interface AgeHeader {
  /** True for the text form, false for the binary one. */
  readonly armored: boolean;
  /** One per recipient: `X25519`, `scrypt` (a passphrase), `mlkem768x25519`, `ssh-ed25519`, … */
  readonly stanzas: readonly string[];
}

const INTRO = 'age-encryption.org/v1';
const ARMOR_BEGIN = '-----BEGIN AGE ENCRYPTED FILE-----';
const ARMOR_END = '-----END AGE ENCRYPTED FILE-----';

/** Reads the header of an age file. Returns `undefined` if the bytes are not an age file. */
export function readAgeHeader(bytes: Uint8Array, path: string): AgeHeader | undefined {
  const start = Buffer.from(bytes.subarray(0, 64)).toString('latin1');
  const armored = start.trimStart().startsWith(ARMOR_BEGIN);
  if (!armored && !start.startsWith(INTRO)) return undefined;
  const binary = Buffer.from(armored ? decodeArmor(bytes, path) : bytes).toString('latin1');
  const end = binary.indexOf('\n--- ');
  if (end < 0) throw new BundleError('malformed', { path }, 'is encrypted with age, but its header is truncated');
  const stanzas = [...binary.slice(0, end).matchAll(/\n-> (\S+)/g)].map((match) => match[1] ?? '');
  return { armored, stanzas: stanzas.filter((name) => !name.endsWith('-grease')) };
}

/**
 * The type of the header stanza that holds a label. An age client skips a type that it does not know, and the suffix
 * keeps every release of Ichor from counting it as a recipient.
 */
export const LABEL_STANZA = 'ichor-label-grease';

/** The public label of an age file, if it has one. Only decrypting the file would show that it has been altered. */
export function ageLabelOf(bytes: Uint8Array, path: string): string | undefined {
  const header = readAgeHeader(bytes, path);
  if (header === undefined) return undefined;
  const binary = Buffer.from(header.armored ? decodeArmor(bytes, path) : bytes).toString('latin1');
  const body = new RegExp(`\n-> ${LABEL_STANZA}\n([^-]*)`).exec(binary.slice(0, binary.indexOf('\n--- ')))?.[1];
  return body && Buffer.from(body, 'base64').toString('utf8');
}

/** Decodes an armored age file. Lines have 64 characters (RFC 7468); surrounding white space is ignored. */
export function decodeArmor(bytes: Uint8Array, path: string): Uint8Array {
  const lines = Buffer.from(bytes)
    .toString('latin1')
    .trim()
    .split(/[\r\n]+/)
    .map((line) => line.trim());
  const body = lines.slice(1, -1);
  const isWhole = lines[0] === ARMOR_BEGIN && lines.at(-1) === ARMOR_END && body.length > 0;
  const isBase64 = body.every(
    (line, index) =>
      /^[A-Za-z0-9+/]+={0,2}$/.test(line) && (index < body.length - 1 ? line.length === 64 : line.length <= 64),
  );
  if (!isWhole || !isBase64) {
    throw new BundleError('malformed', { path }, 'is an armored age file that is truncated or damaged');
  }
  return Buffer.from(body.join(''), 'base64');
}

/** Encodes a binary age file in the armored text form. */
export function encodeArmor(bytes: Uint8Array): Uint8Array {
  const lines =
    Buffer.from(bytes)
      .toString('base64')
      .match(/.{1,64}/g) ?? [];
  return Buffer.from(`${[ARMOR_BEGIN, ...lines, ARMOR_END].join('\n')}\n`, 'latin1');
}
