import 'reflect-metadata';
import { KeyObject, webcrypto } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as x509 from '@peculiar/x509';
import { parse, stringify } from 'yaml';
import { folderOf } from '../support/folder.ts';
import { output } from '../support/run.ts';
import { toolPath } from '../tools/tools.ts';

// CAs that no code of Ichor has made, in the form of secrets.yaml.

export interface EncodedCa {
  readonly crt: string;
  readonly key: string;
}

/** An ECDSA CA from openssl. Go cannot parse one whose curve is `explicit`. */
export async function anEcCa(curve: string, encoding: 'named_curve' | 'explicit' = 'named_curve'): Promise<EncodedCa> {
  await using folder = await folderOf({});
  const openssl = (line: string) => output('openssl', line.split(' '), { cwd: folder.path });
  await openssl(`ecparam -name ${curve} -param_enc ${encoding} -genkey -noout -out key`);
  const extensions = '-addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,digitalSignature,keyCertSign';
  await openssl(`req -x509 -config /dev/null -sha384 -key key -subj /O=example -days 3650 ${extensions} -out crt`);
  const read = (name: string) => readFile(join(folder.path, name), 'base64');
  return { crt: await read('crt'), key: await read('key') };
}

/** An ML-DSA-65 CA. */
export async function anMlDsaCa(): Promise<EncodedCa> {
  const signingAlgorithm = { name: 'ML-DSA-65' };
  const keys = (await webcrypto.subtle.generateKey(signingAlgorithm, true, ['sign', 'verify'])) as CryptoKeyPair;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: 'O=talos',
    notBefore: new Date(Date.now() - 3_600_000),
    notAfter: new Date(Date.now() + 3650 * 86_400_000),
    keys,
    signingAlgorithm,
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature | x509.KeyUsageFlags.keyCertSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' }).toString();
  return { crt: btoa(`${certificate.toString('pem')}\n`), key: btoa(key) };
}

/** Nine new secrets from talosctl. */
export function generatedBundle(): Promise<string> {
  return output(toolPath('talosctl'), ['gen', 'secrets', '-o', '-']);
}

/** Replaces entries under `certs` in the text of a bundle. */
export function withCas(text: string, cas: Readonly<Record<string, EncodedCa>>): string {
  const bundle = parse(text);
  return stringify({ ...bundle, certs: { ...bundle.certs, ...cas } }, { lineWidth: 0 });
}
