import { isUtf8 } from 'node:buffer';
import { createPublicKey, X509Certificate } from 'node:crypto';
import type { Certificate } from './certificate.ts';
import { childrenOf, type DerValue, readDer } from './der.ts';
import {
  anything,
  bits,
  boolean,
  count,
  either,
  fields,
  hasShape,
  largeOid,
  listOf,
  natural,
  oid,
  type Shape,
  sequence,
  tagged,
  textOf,
} from './der-shapes.ts';
import { keyTypeOf } from './key-types.ts';
import { fieldsOf, mayIssue } from './lint.ts';
import { EXTENSIONS } from './x509-fields.ts';

// The forms of a certificate that are known to work in Go, from crypto/x509/parser.go of Go 1.26 and 1.27. OpenSSL reads
// many more. The key type, the signature algorithm and what a CA may sign are left to `lintCa`.

/**
 * What keeps Go from reading this certificate, as the rest of a sentence about it. Only for new material: a rotation
 * that has started with such a certificate must still open.
 */
export function certificateFault(certificate: Certificate): string | undefined {
  const [body, algorithm, signature, more] = childrenOf(readDer(certificate.der)[0]);
  const [version, serial, innerAlgorithm, issuer, validity, subject, publicKey, ...rest] = childrenOf(body);
  const is = (value: DerValue | undefined, shape: Shape): boolean =>
    value !== undefined && hasShape(value.whole, shape);
  if (!is(version, VERSION_3)) return 'is not of X.509 version 3';
  if (!is(serial, natural)) return 'has a serial number that is negative or padded';
  if (!is(algorithm, SIGNATURE_ALGORITHM)) return 'has unexpected parameters in its signature algorithm';
  if (!isSame(algorithm, innerAlgorithm)) return 'names two different signature algorithms';
  if (!is(validity, sequence(time, time))) return 'has a validity that is not in whole seconds of UTC';
  const fault = nameFault('subject', subject) ?? nameFault('issuer', issuer) ?? publicKeyFault(certificate, publicKey);
  if (fault !== undefined) return fault;
  if (!rest.every((part) => part.tag === 0x81 || part.tag === 0x82 || is(part, EXTENSION_LIST)))
    return 'has an extension that is not in DER, or whose identifier has a number of more than 31 bits';
  if (!is(signature, bits) || more !== undefined) return 'has a malformed signature';
  return extensionFault(certificate);
}

const VERSION_3 = fields(
  0xa0,
  tagged(0x02, (content) => content.join() === '2'),
);

/** Ed25519 and ML-DSA allow no parameters. RSA and ECDSA, whose identifiers start with 1.2, may have NULL. */
const SIGNATURE_ALGORITHM = either(
  sequence(oid),
  sequence(
    tagged(0x06, ([first]) => first === 42),
    tagged(0x05, ({ length }) => length === 0),
  ),
);

const EXTENSION_LIST = fields(0xa3, listOf(sequence(oid, [boolean], tagged(0x04))));

function isSame(one: DerValue | undefined, other: DerValue | undefined): boolean {
  return one !== undefined && other !== undefined && Buffer.compare(one.whole, other.whole) === 0;
}

function time({ tag, content }: DerValue): boolean {
  const written = Buffer.from(content).toString('latin1');
  const century = tag === 0x18 ? '' : written < '50' ? '20' : '19';
  const iso = `${century}${written}`.replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/, '$1-$2-$3T$4:$5:$6.000Z');
  return (tag === 0x17 || tag === 0x18) && new Date(iso).toJSON() === iso;
}

const ASCII = /^\p{ASCII}*$/u;

const STRINGS: Readonly<Record<number, readonly [name: string, shape: Shape]>> = {
  12: ['a UTF8String', tagged(12, isUtf8)],
  18: ['a NumericString', textOf(18, /^[\d ]*$/)],
  19: ['a PrintableString', textOf(19, /^[A-Za-z\d '()+,\-./:=?*&]*$/)],
  20: ['a T61String', anything],
  22: ['an IA5String', textOf(22, ASCII)],
  30: ['a BMPString', tagged(30, isBmp)],
};

function isBmp(content: Uint8Array): boolean {
  if (content.length % 2 !== 0) return false;
  return !/[\ud800-\udfff\ufdd0-\ufdef\ufffe\uffff]/.test(Buffer.from(content).swap16().toString('utf16le'));
}

function nameFault(what: string, name: DerValue | undefined): string | undefined {
  if (name === undefined || !hasShape(name.whole, listOf(listOf(sequence(oid, anything), 0x31))))
    return `has a malformed ${what}`;
  const values = childrenOf(name)
    .flatMap(childrenOf)
    .flatMap((attribute) => childrenOf(attribute).slice(1));
  const bad = values.find((value) => !STRINGS[value.tag]?.[1](value));
  if (bad === undefined) return undefined;
  const type = STRINGS[bad.tag]?.[0];
  return type === undefined
    ? `has a value in its ${what} with an unusual string type (tag ${bad.tag}) instead of UTF8String`
    : `has a character in its ${what} that ${type} does not allow`;
}

/** What is wrong with the curve or the point in the SubjectPublicKeyInfo of an elliptic-curve key. */
export function curveFault(publicKeyInfo: Uint8Array): string | undefined {
  const [algorithm, point] = childrenOf(readDer(publicKeyInfo)[0]);
  if (childrenOf(algorithm)[1]?.tag !== 0x06) return 'has explicit curve parameters instead of a named curve';
  return point?.content[1] === 4 ? undefined : 'has its public key as a compressed or hybrid point';
}

/** A public key has one encoding that every parser reads: the one that is written from its bare numbers. */
function publicKeyFault({ algorithm }: Certificate, info: DerValue | undefined): string | undefined {
  const type = keyTypeOf(algorithm);
  if (type === undefined || info === undefined) return undefined;
  const fault = type.node.type === 'ec' ? curveFault(info.whole) : undefined;
  if (fault !== undefined) return fault;
  const numbers = createPublicKey({ key: Buffer.from(info.whole), format: 'der', type: 'spki' }).export({
    format: 'jwk',
  });
  const usual = createPublicKey({ key: numbers, format: 'jwk' }).export({ type: 'spki', format: 'der' });
  return usual.equals(info.whole) ? undefined : 'has a public key in an unusual encoding';
}

/** A URI without a host, or with a plain host name. Go's `net/url` reads more, but not everything. */
const URI = textOf(
  0x86,
  /^(?!.*%(?![\da-f]{2}))(?:[a-z][a-z\d+.-]*:(?:\/\/(?:(?:[\w.:~-]*@)?[\w*-]+(?:\.[\w*-]+)*(?::\d*)?)?(?=[/?#]|$)|(?!\/\/))[ -~]*|[\w.-]*)$/i,
);

const IP_ADDRESS = tagged(0x87, (address) => {
  const isMapped = Buffer.from(address).toString('hex').startsWith('00000000000000000000ffff');
  return address.length === 4 || (address.length === 16 && !isMapped);
});

const KNOWN_NAME = either(textOf(0x81, ASCII), textOf(0x82, ASCII), URI, IP_ADDRESS);

/** The kinds of name that Go skips. */
const OTHER_NAME = either(...[0xa0, 0xa3, 0xa4, 0xa5, 0x88].map((tag) => tagged(tag)));

const policies: Shape = (value) =>
  listOf(sequence(largeOid, [anything]))(value) &&
  new Set(childrenOf(value).map((policy) => childrenOf(policy)[0]?.content.join())).size === childrenOf(value).length;

interface Extension {
  readonly name: string;
  readonly shape: Shape;
  /** Whether this value may be marked critical. `lintCa` refuses the mark on all but the usual extensions. */
  readonly critical?: Shape;
}

const never: Shape = () => false;

/** The extensions whose values Go parses, but for name constraints, which a new CA must not have. */
const PARSED: Readonly<Record<string, Extension>> = {
  [EXTENSIONS.subjectKeyId]: { name: 'subject key identifier', shape: tagged(0x04), critical: never },
  [EXTENSIONS.authorityKeyId]: { name: 'authority key identifier', shape: listOf(anything), critical: never },
  [EXTENSIONS.keyUsage]: { name: 'key usage', shape: bits },
  [EXTENSIONS.extendedKeyUsage]: { name: 'extended key usage', shape: listOf(oid) },
  [EXTENSIONS.basicConstraints]: { name: 'basic constraints', shape: sequence([boolean], [count()]) },
  [EXTENSIONS.subjectAltName]: {
    name: 'subject alternative name',
    shape: listOf(either(KNOWN_NAME, OTHER_NAME)),
    critical: (names) => childrenOf(names).some(KNOWN_NAME),
  },
  '2.5.29.31': {
    name: 'CRL distribution points',
    shape: listOf(sequence([fields(0xa0, listOf(anything, 0xa0))], [tagged(0x81)], [tagged(0xa2)])),
  },
  '2.5.29.32': { name: 'certificate policies', shape: policies },
  '2.5.29.33': { name: 'policy mappings', shape: listOf(sequence(largeOid, largeOid)) },
  '2.5.29.36': { name: 'policy constraints', shape: sequence([count(0x80)], [count(0x81)]) },
  '2.5.29.54': { name: 'inhibit anyPolicy', shape: count() },
  '1.3.6.1.5.5.7.1.1': { name: 'authority information access', shape: listOf(sequence(oid, anything)) },
};

function extensionFault(certificate: Certificate): string | undefined {
  for (const { oid: id, critical, value } of fieldsOf(certificate).extensions) {
    const known = PARSED[id];
    if (known === undefined) continue;
    if (!hasShape(value, known.shape)) return `has a malformed or unusual value in its ${known.name} extension`;
    if (critical && !hasShape(value, known.critical ?? anything)) return `marks its ${known.name} as critical`;
  }
  // Go skips the inside of some extensions, but clients that use OpenSSL would not trust the CA.
  const isIgnored = mayIssue(certificate) && !new X509Certificate(certificate.der).ca;
  return isIgnored ? 'has an extension that OpenSSL finds malformed' : undefined;
}
