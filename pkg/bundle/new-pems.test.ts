import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { aMachineConfig, base64 } from '../../test/builders/machine-config.ts';
import { ODD_CAS, ORDINARY_CAS } from '../../test/builders/odd-cas.ts';
import { aNewBundle, bundleText } from '../../test/builders/own-bundle.ts';
import { aRawCa, type RawCa } from '../../test/builders/raw-ca.ts';
import { aTerraformState } from '../../test/builders/terraform.ts';
import type { SecretsBundle } from './bundle.ts';
import { extractBundle } from './extract.ts';

const [current, next] = [await aNewBundle(), await aNewBundle()];
const ca = aRawCa();
const encryption = { provider: 'secretbox', name: 'key2', secret: next.secretboxEncryptionSecret };

function withCa(file: string, { crt, key }: RawCa): string {
  return file
    .replace(base64(next.talos.certificate.pem), base64(crt))
    .replace(base64(next.talos.key.expose()), base64(key));
}

async function read(file: string, successorOf?: SecretsBundle): Promise<SecretsBundle> {
  return (await extractBundle(Buffer.from(file), { path: 'next', ...(successorOf && { successorOf }) })).document
    .bundle;
}

const asBundle = (pair: RawCa): string => withCa(bundleText(next), pair);

describe.each([
  ['a bundle', asBundle],
  ['a machine config', (pair: RawCa) => withCa(aMachineConfig({ material: { ...next, encryption } }), pair)],
  ['a Terraform state', (pair: RawCa) => aTerraformState({ next: asBundle(pair) })],
  ['a Cluster API Secret', (pair: RawCa) => JSON.stringify({ kind: 'Secret', stringData: { bundle: asBundle(pair) } })],
])('%s to rotate to', (_kind, fileWith) => {
  it.each([
    ['before', ca.key + ca.crt],
    ['after', ca.crt + ca.key],
  ])('is refused with a private key %s a certificate, which an import takes', async (_where, crt) => {
    const file = fileWith({ ...ca, crt });

    const error = await read(file, current).catch(String);

    expect(error).toMatch(/(crt|cert|machine\.ca): holds a private key/);
    expect(error).not.toContain(ca.key.split('\n')[1]);
    await expect(read(file, await read(file))).rejects.toThrow('holds a private key');
  });

  it.each([
    'a compressed point in the key only',
    'bytes after the key',
    'the certificate after the key',
    'a second key',
    'a header in the key',
    'an indented body',
    'empty lines in the body',
    'a ruler before the certificate',
    'another block after the certificate',
    'the certificate twice',
  ])('is refused with %s, unless the cluster has that CA', async (name) => {
    const file = fileWith(ODD_CAS[name]);

    await expect(read(file, current)).rejects.toMatchObject({ kind: 'malformed' });
    await expect(read(file, { ...current, talos: (await read(file)).talos })).resolves.toBeDefined();
  });
});

it.each(Object.entries(ORDINARY_CAS))('a new CA is read with %s', async (_name, pair) => {
  await expect(read(asBundle(pair), current)).resolves.toBeDefined();
});

it('a new service-account key is refused with a second block', async () => {
  const tree = parse(bundleText(next));
  tree.certs.k8sserviceaccount.key = base64(next.serviceAccount.privateKey.expose() + ca.key);

  await expect(read(JSON.stringify(tree), current)).rejects.toThrow(/k8sserviceaccount.key: .*exactly one private key/);
});
