import { ECDH, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { readDer, writeDer } from '../../pkg/pki/der.ts';
import { writePemBlock } from '../../pkg/pki/index.ts';
import {
  aRawCa,
  commonName,
  ecKey,
  extension,
  hex,
  IS_CA,
  oid,
  partsOf,
  publicKeyInfo,
  type RawCa,
  type RawFields,
  rsaKey,
  sequence,
  text,
} from './raw-ca.ts';

// CAs as other tools make them. test/integration/pki/go.test.ts asks Go which list each belongs in.

const ec = ecKey();
const rsa = rsaKey(2048);
const ed25519 = generateKeyPairSync('ed25519').privateKey;
const sec1 = ec.export({ type: 'sec1', format: 'der' });
const pkcs1 = rsa.export({ type: 'pkcs1', format: 'der' });

const uri = (value: string): Buffer => text(0x86, value);
const withExtension = (id: string, value: Uint8Array, isCritical = false): RawCa =>
  aRawCa({ extra: [extension(id, value, isCritical)] });
const named = (value: Uint8Array): RawCa => aRawCa({ subject: commonName(value) });
const withKey = (key: KeyObject, label: string, der: Uint8Array, fields: RawFields = {}): RawCa => ({
  ...aRawCa({ key, ...fields }),
  key: writePemBlock(label, der),
});
const replacing = (der: Uint8Array, index: number, part: Uint8Array): Buffer =>
  sequence(...partsOf(der).with(index, part));
const edited = (field: keyof RawCa, edit: (pem: string, ca: RawCa) => string): RawCa => {
  const ca = aRawCa();
  return { ...ca, [field]: edit(ca[field], ca) };
};

/** The public key of a P-256 key, as a BIT STRING. */
function point(key: KeyObject, form: 'compressed' | 'uncompressed' | 'hybrid'): Buffer {
  const converted = ECDH.convertKey(publicKeyInfo(key).subarray(-65), 'prime256v1', undefined, undefined, form);
  return writeDer(0x03, hex('00'), Buffer.from(converted));
}

function withPoint(form: 'compressed' | 'hybrid'): RawCa {
  const fields = { publicKeyInfo: replacing(publicKeyInfo(ec), 1, point(ec, form)) };
  return withKey(ec, 'EC PRIVATE KEY', replacing(sec1, 3, writeDer(0xa1, point(ec, form))), fields);
}

function withRsaNumber(index: number): RawCa {
  const number = Buffer.from(partsOf(pkcs1)[index] ?? []);
  number.writeUInt8(number.readUInt8(number.length - 1) ^ 2, number.length - 1);
  return withKey(rsa, 'RSA PRIVATE KEY', replacing(pkcs1, index, number));
}

/** The extensions of a CA from Active Directory Certificate Services, Vault and step, together. */
export const COMPANY_EXTENSIONS: readonly Buffer[] = [
  extension('2.5.29.19', hex('30060101ff020100'), true),
  extension('2.5.29.14', hex('040401020304')),
  extension('2.5.29.15', hex('03020186'), true),
  extension('2.5.29.37', sequence(oid('1.3.6.1.5.5.7.3.1'), oid('1.3.6.1.5.5.7.3.2'))),
  extension('2.5.29.35', sequence(hex('800401020304'), writeDer(0xa1, writeDer(0xa4, sequence())), hex('820101'))),
  extension(
    '2.5.29.17',
    sequence(text(0x82, 'ca.example'), text(0x81, 'a@b.example'), hex('8704c0000201'), uri('spiffe://td.example/a')),
  ),
  extension(
    '2.5.29.31',
    sequence(sequence(writeDer(0xa0, writeDer(0xa0, uri('ldap:///CN=My CA?a?base'), uri('http://pki.example/c'))))),
  ),
  extension('1.3.6.1.5.5.7.1.1', sequence(sequence(oid('1.3.6.1.5.5.7.48.2'), uri('http://pki.example/a.crt')))),
  extension(
    '2.5.29.32',
    sequence(
      sequence(oid('2.5.29.32.0'), sequence(sequence(oid('1.3.6.1.5.5.7.2.1'), text(0x16, 'http://pki.example')))),
      sequence(oid('2.25.329800735698586629295641978511506172918')),
    ),
  ),
  extension('2.5.29.33', sequence(sequence(oid('1.2.3'), oid('1.2.4')))),
  extension('2.5.29.36', hex('3006800105810105')),
  extension('2.5.29.54', hex('020105')),
  extension('1.3.6.1.4.1.311.20.2', writeDer(0x1e, hex('00430041'))),
  extension('1.3.6.1.4.1.311.21.1', hex('020100')),
];

/** CAs that Go runs with, and that a rotation may go to. */
export const ORDINARY_CAS: Readonly<Record<string, RawCa>> = {
  'no key usage': aRawCa(),
  'P-384': aRawCa({ key: ecKey('P-384') }),
  'P-521': aRawCa({ key: ecKey('P-521') }),
  Ed25519: aRawCa({ key: ed25519 }),
  'RSA as PKCS #8': aRawCa({ key: rsa }),
  'RSA as PKCS #1': withKey(rsa, 'RSA PRIVATE KEY', pkcs1),
  'RSA with the exponent 3': aRawCa({ key: rsaKey(2048, 3) }),
  'an RSA signature without parameters': aRawCa({ key: rsa, algorithm: sequence(oid('1.2.840.113549.1.1.11')) }),
  'an ECDSA signature with NULL': aRawCa({ algorithm: sequence(oid('1.2.840.10045.4.3.2'), hex('0500')) }),
  'ECDSA as SEC 1': withKey(ec, 'EC PRIVATE KEY', sec1),
  'SEC 1 without the public key': withKey(ec, 'EC PRIVATE KEY', sequence(...partsOf(sec1).slice(0, 3))),
  'PKCS #8 with the attributes that Windows adds': withKey(
    rsa,
    'PRIVATE KEY',
    sequence(
      ...partsOf(rsa.export({ type: 'pkcs8', format: 'der' })),
      writeDer(0xa0, sequence(oid('2.5.29.15'), writeDer(0x31, hex('03020080')))),
    ),
  ),
  "a company's extensions": aRawCa({ extensions: COMPANY_EXTENSIONS }),
  'any extended key usage': withExtension('2.5.29.37', sequence(oid('2.5.29.37.0'))),
  'an intermediate': aRawCa({ signer: ecKey('P-384'), issuer: commonName(text(0x13, 'Root')) }),
  'critical:FALSE spelled out': aRawCa({ extra: [sequence(oid('1.2.3'), hex('010100'), hex('04020500'))] }),
  'unique identifiers': aRawCa({ uniqueIds: hex('8102000182020001') }),
  'an empty name': aRawCa({ subject: sequence() }),
  'a PrintableString with * and &': named(text(0x13, '*.R&D')),
  'a T61String': named(text(0x14, 'M\xfcller')),
  'a BMPString': named(writeDer(0x1e, hex('004300fc'))),
  'an IA5String': named(text(0x16, 'a@b')),
  'a URN': withExtension('2.5.29.17', sequence(uri('urn:uuid:1-2'), uri('https://u@a.example:8/a%20b?c=d#e'))),
  'CRLF line ends': edited('key', (pem) => pem.replaceAll('\n', '\r\n')),
  'bag attributes': edited('key', (pem) => `Bag Attributes\n    localKeyID: 01\n${pem}`),
};

/** CAs that Go runs with, and that a rotation must be able to leave. */
export const ODD_CAS: Readonly<Record<string, RawCa>> = {
  'version 1': aRawCa({ version: hex(''), extensions: [] }),
  'version 1 with RSA': aRawCa({ key: rsa, version: hex(''), extensions: [] }),
  'version 1 under a root': aRawCa({
    version: hex(''),
    extensions: [],
    signer: ecKey(),
    issuer: commonName(text(0x0c, 'Root')),
  }),
  'version 2': aRawCa({ version: hex('a003020101'), extensions: [] }),
  'RSA 1024': aRawCa({ key: rsaKey(1024) }),
  'RSA 2056': aRawCa({ key: rsaKey(2056) }),
  'P-224': aRawCa({ key: ecKey('P-224') }),
  'a malformed extension that Go skips': withExtension('2.16.840.1.113730.1.1', hex('0500')),
  'an authority key identifier of another key': withExtension('2.5.29.35', hex('3003800101')),
  'critical policy constraints': withExtension('2.5.29.36', hex('3003800105'), true),
  'Ed25519 with its public key': withKey(
    ed25519,
    'PRIVATE KEY',
    sequence(
      ...partsOf(ed25519.export({ type: 'pkcs8', format: 'der' })).with(0, hex('020101')),
      writeDer(0x81, hex('00'), publicKeyInfo(ed25519).subarray(-32)),
    ),
  ),
  'the serial number 0': aRawCa({ serial: hex('020100') }),
  'a serial number of 32 octets': aRawCa({ serial: writeDer(0x02, Buffer.alloc(32, 0x41)) }),
  'no subject key identifier': aRawCa({ extensions: [IS_CA] }),
  'name constraints': withExtension('2.5.29.30', sequence(writeDer(0xa1, sequence(text(0x82, 'other.example')))), true),
  'a compressed point in the key only': withKey(
    ec,
    'EC PRIVATE KEY',
    replacing(sec1, 3, writeDer(0xa1, point(ec, 'compressed'))),
  ),
  'bytes after the key': withKey(ec, 'EC PRIVATE KEY', Buffer.concat([sec1, hex('0000')])),
  'the certificate after the key': edited('key', (pem, { crt }) => pem + crt),
  'a second key': edited('key', (pem) => pem + aRawCa().key),
  'a header in the key': edited('key', (pem) => pem.replace('\n', '\nComment: ours\n\n')),
  'an indented body': edited('key', (pem) => pem.replaceAll(/^(?!-)(?=.)/gm, '  ')),
  'empty lines in the body': edited('crt', (pem) => pem.replaceAll('\n', '\n\n')),
  'a ruler before the certificate': edited('crt', (pem) => `------ our CA ------\n${'ab'.repeat(32)}\n${pem}`),
  'another block after the certificate': edited('crt', (pem) => pem + writePemBlock('X509 CRL', hex('3000'))),
  'the certificate twice': edited('crt', (pem) => pem + pem),
};

const explicit = ecKey('P-256', 'explicit');
const spki = publicKeyInfo(rsa);
const modulus = readDer(partsOf(pkcs1)[1] ?? hex(''))[0]?.content ?? hex('');
const withModulus = (content: Uint8Array): RawCa => {
  const numbers = sequence(writeDer(0x02, content), hex('0203010001'));
  return aRawCa({ key: rsa, publicKeyInfo: replacing(spki, 1, writeDer(0x03, hex('00'), numbers)) });
};

/** CAs that Go cannot use, each with what Ichor must say about it. */
export const BROKEN_CAS: Readonly<Record<string, readonly [RawCa, RegExp]>> = {
  'explicit curve parameters': [aRawCa({ key: explicit }), /crt: .*explicit curve parameters/],
  'a compressed point': [withPoint('compressed'), /crt: .*compressed/],
  'a hybrid point': [withPoint('hybrid'), /crt: .*hybrid/],
  secp256k1: [aRawCa({ key: ecKey('secp256k1') }), /crt: .*secp256k1/],
  'RSA without NULL': [
    aRawCa({ key: rsa, publicKeyInfo: replacing(spki, 0, sequence(oid('1.2.840.113549.1.1.1'))) }),
    /(crt|key): .*(public key|does not match)/,
  ],
  'a negative modulus': [withModulus(modulus.subarray(1)), /(crt|key): .*(public key|does not match)/],
  'an RSA exponent above 2^31': [aRawCa({ key: rsaKey(2048, 2 ** 32 - 1) }), /key: .*exponent/],
  'a wrong private exponent': [withRsaNumber(3), /key: .*RSA/],
  'a wrong prime': [withRsaNumber(4), /key: .*RSA/],
  'a wrong CRT exponent': [withRsaNumber(6), /key: .*RSA/],
  'a wrong CRT coefficient': [withRsaNumber(8), /key: .*RSA/],
  "another key's scalar": [
    withKey(ec, 'EC PRIVATE KEY', replacing(sec1, 1, writeDer(0x04, Buffer.alloc(32, 1)))),
    /key: .*public key/,
  ],
  'SEC 1 of version 2': [withKey(ec, 'EC PRIVATE KEY', replacing(sec1, 0, hex('020102'))), /key: /],
  'EC PARAMETERS before the key': [
    edited('key', (pem) => writePemBlock('EC PARAMETERS', oid('1.2.840.10045.3.1.7')) + pem),
    /key: .*EC PARAMETERS/,
  ],
  'a negative serial number': [aRawCa({ serial: writeDer(0x02, Buffer.alloc(16, 0x81)) }), /crt: .*negative serial/],
  'version 4': [aRawCa({ version: hex('a003020103') }), /crt: .*version/],
  'SHA-1': [aRawCa({ algorithm: sequence(oid('1.2.840.10045.4.1')), digest: 'sha1' }), /crt: .*signed with algorithm/],
  'two signature algorithms': [
    aRawCa({ signer: ecKey(), issuer: sequence(), innerAlgorithm: sequence(oid('1.2.840.10045.4.3.3')) }),
    /crt: .*signature algorithm/,
  ],
  'parameters for Ed25519': [
    aRawCa({ key: ed25519, issuer: sequence(), algorithm: sequence(oid('1.3.101.112'), hex('0500')) }),
    /crt: .*signature algorithm/,
  ],
  'an underscore in a PrintableString': [named(text(0x13, 'my_ca')), /crt: .*(subject|issuer).*PrintableString/],
  'a byte above 127 in an IA5String': [named(text(0x16, '\xfc')), /crt: .*IA5String/],
  'a letter in a NumericString': [named(text(0x12, 'a')), /crt: .*NumericString/],
  'a noncharacter in a BMPString': [named(writeDer(0x1e, hex('ffff'))), /crt: .*BMPString/],
  'a UniversalString': [named(writeDer(0x1c, hex('00000041'))), /crt: .*string type/],
  'a fraction of a second': [aRawCa({ notAfter: text(0x18, '20990101000000.5Z') }), /crt: .*validity/],
  'the 30th of February': [aRawCa({ notBefore: text(0x17, '200230000000Z') }), /crt: .*validity/],
  'TRUE as 01': [aRawCa({ extensions: [extension('2.5.29.19', hex('3003010101'))] }), /crt: .*basic constraints/],
  'critical as 01': [
    aRawCa({ extensions: [sequence(oid('2.5.29.19'), hex('010101'), hex('040530030101ff'))] }),
    /crt: .*extension/,
  ],
  'a negative path length': [
    aRawCa({ extensions: [extension('2.5.29.19', hex('30060101ff0201ff'))] }),
    /crt: .*basic constraints/,
  ],
  'a duplicate extension': [aRawCa({ extra: [IS_CA] }), /crt: .*appears twice/],
  'an extension named by a UUID': [
    withExtension('2.25.329800735698586629295641978511506172918', hex('0500')),
    /crt: .*extension/,
  ],
  'stray bits in the key usage': [withExtension('2.5.29.15', hex('03020207')), /crt: .*key usage/],
  'a critical subject key identifier': [
    aRawCa({ extensions: [IS_CA, extension('2.5.29.14', hex('040101'), true)] }),
    /crt: .*subject key identifier.*critical/,
  ],
  'a critical authority key identifier': [
    withExtension('2.5.29.35', hex('3003800101'), true),
    /crt: .*authority key identifier.*critical/,
  ],
  'an address of five octets': [withExtension('2.5.29.17', hex('300787050102030405')), /crt: .*alternative name/],
  'a DNS name that is not ASCII': [withExtension('2.5.29.17', sequence(text(0x82, '\xfc'))), /crt: .*alternative name/],
  'a URI with a space in its host': [
    withExtension('2.5.29.17', sequence(uri('http://a b/'))),
    /crt: .*alternative name/,
  ],
  'only a directory name, and critical': [
    withExtension('2.5.29.17', sequence(writeDer(0xa4, sequence())), true),
    /crt: .*alternative name/,
  ],
  'a relative CRL name': [
    withExtension('2.5.29.31', sequence(sequence(writeDer(0xa0, writeDer(0xa1, sequence()))))),
    /crt: .*CRL distribution points/,
  ],
  'a policy twice': [
    withExtension('2.5.29.32', sequence(sequence(oid('1.2.3')), sequence(oid('1.2.3')))),
    /crt: .*certificate policies/,
  ],
  'empty name constraints': [withExtension('2.5.29.30', sequence()), /crt: .*name constraints/],
  'malformed access information': [withExtension('1.3.6.1.5.5.7.1.1', hex('0500')), /crt: .*information access/],
};
