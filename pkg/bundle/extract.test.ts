import { describe, expect, it } from 'vitest';
import { aBundleDocument, aNewCa, bundleFixture } from '../../test/builders/bundle.ts';
import { aMachineConfig, someMaterial } from '../../test/builders/machine-config.ts';
import { aTerraformState } from '../../test/builders/terraform.ts';
import { Secret } from '../pki/index.ts';
import { encodeText } from '../yaml/index.ts';
import { type ExtractOptions, extractBundle } from './extract.ts';

const prod = bundleFixture('secrets-v1.14.txt').toString();
const staging = bundleFixture('secrets-v1.9.txt').toString();

async function extract(text: string, options: Partial<ExtractOptions> = {}) {
  const { document, source } = await extractBundle(Buffer.from(text), { path: 'input', ...options });
  return { text: Buffer.from(await document.write()).toString(), ...source };
}

describe('extractBundle', () => {
  it('takes only the bundle from a Terraform state, exactly as talosctl writes it', async () => {
    const resource = 'module.talos.talos_machine_secrets.this["prod"]';

    expect(await extract(aTerraformState({ prod }))).toEqual({ text: prod, kind: 'terraform', resource });
  });

  it('chooses between clusters by the Talos CA, and does not guess', async () => {
    const state = aTerraformState({ staging, prod });
    const trust = [(await aBundleDocument()).bundle.talos.certificate];

    expect((await extract(state, { trust })).text).toBe(prod);
    await expect(extract(state)).rejects.toThrow('holds 2 different bundles');
  });

  it.each([' \n', '\r'])('reads an armored age file and an identity whose lines end in %j', async (end) => {
    const pasted = (name: string): string => bundleFixture(name).toString().replaceAll('\n', end);
    const identity = Secret.of('age-identity', pasted('identity.txt'));

    expect((await extract(pasted('secrets-identity-armored.age'), { identity })).kind).toBe('bundle');
  });

  it('reads a Cluster API Secret', async () => {
    const secret = `kind: Secret\nmetadata: {name: prod-talos}\ndata:\n  bundle: ${btoa(prod)}\n`;

    expect(await extract(secret)).toEqual({ text: prod, kind: 'cluster-api', resource: 'prod-talos' });
  });

  it('reads a config of type init', async () => {
    const material = await someMaterial();
    const config = aMachineConfig({ material }).replaceAll('c2VjcmV0', btoa('s'.repeat(32)));

    const { text, kind } = await extract(config.replace('type: controlplane', 'type: init'));

    expect(kind).toBe('machine-config');
    expect(text).toContain(btoa(material.etcd.certificate.pem));
  });

  it.each(['utf-16le', 'utf-16be'] as const)('keeps a bundle in %s through a replacement', async (encoding) => {
    const etcd = await aNewCa('etcd');
    const expected = Buffer.from(await (await aBundleDocument()).replace({ etcd }).write()).toString();

    const { document } = await extractBundle(encodeText(prod, encoding), { path: 'input' });

    expect(Buffer.compare(await document.replace({ etcd }).write(), encodeText(expected, encoding))).toBe(0);
  });

  it.each([
    ['tofu state pull', '{"encrypted_data": "AAAA", "encryption_version": "v0"}'],
    ['without a talos_machine_secrets resource', '{"version": 4, "resources": []}'],
    ['not valid JSON', '{"resources": [{"type": "talos_machine_secrets",}]}'],
    ['use the Secret CLUSTER-talos', 'kind: Secret\ndata: {tls.crt: AAAA}'],
    ['is a talm node file', '# talm: nodes=["cp1"]\nmachine: {type: controlplane}'],
    ['talm init --decrypt', 'certs:\n  os:\n    key: ENC[AGE,data:AAAA]'],
    ['is a template reference', 'cluster:\n  id: {{ op://talos/id }}'],
    ['64 levels of nesting', '{"a":'.repeat(100)],
    ['500,000 keys and list items', `{"a":[${'0,'.repeat(500_000)}0]}`],
  ])('explains an unusable file: %s', async (advice, text) => {
    await expect(extract(text)).rejects.toThrow(advice);
  });
});
