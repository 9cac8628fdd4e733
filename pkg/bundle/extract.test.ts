import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { aBundleDocument, aNewCa, bundleFixture } from '../../test/builders/bundle.ts';
import { aMachineConfig, someMaterial } from '../../test/builders/machine-config.ts';
import { aTerraformState, pulumiSecrets } from '../../test/builders/terraform.ts';
import { Secret } from '../pki/index.ts';
import { encodeText } from '../yaml/index.ts';
import { type ExtractOptions, extractBundle } from './extract.ts';

const prod = bundleFixture('secrets-v1.14.txt').toString();
const staging = bundleFixture('secrets-v1.9.txt').toString();

async function extract(text: string, options: Partial<ExtractOptions> = {}) {
  const { document, source } = await extractBundle(Buffer.from(text), { path: 'input', ...options });
  return { text: Buffer.from(await document.write()).toString(), ...source };
}

const SIGNATURE = '4dabf18193072939515e22adb298388d';

function aStack(machineSecrets: object): string {
  const type = 'talos:machine/secrets:Secrets';
  const resources = [{ urn: `urn:pulumi:prod::home::${type}::secrets`, type, outputs: { machineSecrets } }];
  return JSON.stringify({ version: 3, deployment: { resources } });
}

function aResource(node: string, spec: unknown, id = 'v1alpha1'): object {
  return { node, metadata: { namespace: 'config', type: 'MachineConfigs.config.talos.dev', id }, spec };
}

async function aConfig(name: string, options: Partial<Parameters<typeof aMachineConfig>[0]> = {}): Promise<string> {
  const config = aMachineConfig({ material: await someMaterial(name), ...options });
  return config.replaceAll('c2VjcmV0', btoa('s'.repeat(32)));
}

describe('the output of talosctl get machineconfig', () => {
  it.each([
    ['YAML', (resources: object[]) => resources.map((each) => stringify(each)).join('---\n')],
    ['JSON', (resources: object[]) => resources.map((each) => JSON.stringify(each, undefined, 4)).join('\n')],
    ['a JSON list', (resources: object[]) => JSON.stringify(resources)],
  ])('yields the bundle of the active control plane config, in %s', async (_form, print) => {
    const active = await aConfig('key2', { shape: 'typed' });
    const resources = [
      aResource('w1', await aConfig('key2', { role: 'worker' })),
      aResource('cp1', await aConfig('key3'), 'persistent'),
      aResource('cp1', active),
      aResource('cp2', active),
    ];

    expect(await extract(print(resources))).toEqual({ ...(await extract(active)), resource: 'cp1' });
  });

  it.each([
    ['a block', (config: string) => `|\n${config.replaceAll(/^(?=.)/gm, '    ')}`],
    ['a quoted string', (config: string) => `${JSON.stringify(config)}\n`],
  ])('is read even if the config is wrapped in a second YAML string, written as %s', async (_name, encode) => {
    const config = await aConfig('key2', { shape: 'typed' });
    const resources = [
      aResource('w1', encode(await aConfig('key2', { role: 'worker' }))),
      aResource('cp1', encode(config)),
    ];

    const { text } = await extract(resources.map((each) => stringify(each)).join('---\n'));

    expect(text).toBe((await extract(config)).text);
  });

  it('may hold the config as a YAML mapping instead of a string', async () => {
    const [config = ''] = (await aConfig('key2')).split('\n---');

    const { text } = await extract(stringify(aResource('cp1', parse(config))));

    expect(text).toBe((await extract(config)).text);
  });

  it('is refused if it has only a worker config, or control plane configs with different secrets', async () => {
    const worker = stringify(aResource('w1', await aConfig('key2', { role: 'worker' })));
    const planes = [aResource('cp1', await aConfig('key2')), aResource('cp2', await aConfig('key3'))];

    await expect(extract(worker)).rejects.toThrow('input (spec of w1): machine.type: is not controlplane');
    await expect(extract(JSON.stringify(planes))).rejects.toThrow('holds 2 different bundles (cp1, cp2)');
  });
});

describe('extracting a bundle from a user-supplied file', () => {
  it.each([
    ['one output', JSON.stringify(pulumiSecrets(prod))],
    ['all outputs', JSON.stringify({ name: 'prod', secrets: pulumiSecrets(prod) })],
    ['YAML', stringify(pulumiSecrets(prod))],
    ['an export', aStack({ [SIGNATURE]: 'secret', plaintext: JSON.stringify(pulumiSecrets(prod)) })],
  ])('reads the machineSecrets of Pulumi from %s', async (_form, text) => {
    expect(await extract(text)).toMatchObject({ text: prod, kind: 'pulumi' });
  });

  it('fills in placeholders for an empty cluster ID and secret, but fails instead if the cluster is to be rotated to that bundle', async () => {
    const config = (await aConfig('key2')).replaceAll(/^ +(id|secret): .*\n/gm, '');
    const { text } = await extract(config);
    const emptied = text.replaceAll(/^( +(?:id|secret)): .*/gm, '$1: ""');

    expect((await extract(emptied)).text).toBe(text);
    await expect(extract(emptied, { successorOf: (await aBundleDocument()).bundle })).rejects.toThrow('cluster.id');
  });

  it('takes only the bundle from a Terraform state, exactly as talosctl writes it', async () => {
    const resource = 'module.talos.talos_machine_secrets.this["prod"]';

    expect(await extract(aTerraformState({ prod }))).toEqual({ text: prod, kind: 'terraform', resource });
  });

  it('picks one of two bundles in a Terraform state by its Talos CA, and fails if no CA is given', async () => {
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

  it('reads a machine config whose machine.type is "init"', async () => {
    const material = await someMaterial();
    const config = aMachineConfig({ material }).replaceAll('c2VjcmV0', btoa('s'.repeat(32)));

    const { text, kind } = await extract(config.replace('type: controlplane', 'type: init'));

    expect(kind).toBe('machine-config');
    expect(text).toContain(btoa(material.etcd.certificate.pem));
  });

  it.each(['utf-16le', 'utf-16be'] as const)('keeps the %s encoding when a CA is replaced', async (encoding) => {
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
    ['--show-secrets', '{"machineSecrets": "[secret]"}'],
    ['--show-secrets', '[secret]\n'],
    ['--show-secrets', JSON.stringify(pulumiSecrets(prod)).replace(/"key":"[^"]+"/, '"key":"[secret]"')],
    ['--show-secrets', aStack({ [SIGNATURE]: 'secret', ciphertext: 'v1:AAAA' })],
    ['without a talos.machine.Secrets resource', '{"deployment": {"resources": []}}'],
    ['is the output of talosctl get', 'node: cp1\nmetadata: {type: Members.cluster.talos.dev}\nspec: {}'],
    ['is a talm node file', '# talm: nodes=["cp1"]\nmachine: {type: controlplane}'],
    ['talm init --decrypt', 'certs:\n  os:\n    key: ENC[AGE,data:AAAA]'],
    ['is a template reference', 'cluster:\n  id: {{ op://talos/id }}'],
    ['64 levels of nesting', '{"a":'.repeat(100)],
    ['500,000 keys and list items', `{"a":[${'0,'.repeat(500_000)}0]}`],
  ])('explains an unusable file: %s', async (advice, text) => {
    await expect(extract(text)).rejects.toThrow(advice);
  });
});
