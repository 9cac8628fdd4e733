import { beforeAll, describe, expect, it } from 'vitest';
import {
  aMachineConfig,
  base64,
  type ClusterMaterial,
  changesBetween,
  someMaterial,
  withEncryptionRules,
} from '../../test/builders/machine-config.ts';
import { aPlainWorker } from '../../test/builders/plain-worker.ts';
import { type Change, drift, openMachineConfig, readMachineConfig, renderStage, stageOf } from './index.ts';

const TALOS = { talosVersion: 'v1.14.1', where: 'cp-1' };

let before: ClusterMaterial;
let changes: Change[];

beforeAll(async () => {
  before = await someMaterial('key2');
  changes = changesBetween(before, await someMaterial('key3'));
});

function change(index: number): Change {
  const found = changes[index];
  if (found === undefined) throw new Error(`there is no change ${index}`);
  return found;
}

/** The error from reading a config, without its line number. */
function refusal(config: string): string | undefined {
  try {
    readMachineConfig(config, 'cp-1');
  } catch (error) {
    return `${(error as { kind: string }).kind}: ${(error as Error).message.replace(/, line \d+/, '')}`;
  }
  return undefined;
}

describe('reading a control plane config fails', () => {
  const plain = () => aMachineConfig({ material: before });
  const typed = () => aMachineConfig({ material: before, shape: 'typed' });
  const withProvider = (provider: object) =>
    withEncryptionRules(typed(), [{ resources: ['secrets'], providers: [provider] }]);
  const secret = () => before.encryption.secret.expose();
  const provider = 'KubeEtcdEncryptionConfig.config.resources[0].providers[0]';

  it.each<[string, () => string, string]>([
    [
      'with a key and no certificate beside it',
      () => plain().replace(base64(before.talos.certificate.pem), '""'),
      'missing-value: cp-1, machine.ca.crt: a CA key without its certificate',
    ],
    [
      'with a masked key',
      () => plain().replace(base64(before.talos.key.expose()), '"******"'),
      'bad-value: cp-1, machine.ca.key: the key is hidden (******); read the configuration as os:admin',
    ],
    [
      'with a certificate in the place of a key',
      () => plain().replace(base64(before.talos.key.expose()), base64(before.talos.certificate.pem)),
      'bad-value: cp-1, machine.ca.key: expected a private key (ED25519 PRIVATE KEY, EC PRIVATE KEY, RSA PRIVATE KEY, PRIVATE KEY), found CERTIFICATE',
    ],
    [
      'with an accepted CA that has no crt',
      () => plain().replace('    certSANs', '    acceptedCAs: [{key: x}]\n    certSANs'),
      'missing-value: cp-1, machine.acceptedCAs[0]: an accepted CA without crt',
    ],
    [
      'with text where a list belongs',
      () => plain().replace('    certSANs', '    acceptedCAs: x\n    certSANs'),
      'bad-value: cp-1, machine.acceptedCAs: expected a list',
    ],
    [
      'with a mapping instead of a string',
      () => plain().replace(/ {4}type: .*/, '    type: {a: b}'),
      'bad-value: cp-1, machine.type: expected a single value',
    ],
    [
      'without a role',
      () => plain().replace(/ {4}type: .*\n/, ''),
      'not-a-machine-configuration: cp-1, machine.type: expected controlplane or worker, found nothing',
    ],
    [
      'with a role that Talos does not have',
      () => plain().replace(/ {4}type: .*/, '    type: boss'),
      'not-a-machine-configuration: cp-1, machine.type: expected controlplane or worker, found "boss"',
    ],
    [
      'with an invalid legacy encryption key',
      () => plain().replace(secret(), 'AAAA'),
      'bad-value: cp-1, cluster.secretboxEncryptionSecret: secretbox key key2: expected 32 bytes, found 3',
    ],
    ['with an unclosed quote', () => `${plain()}x: "y\n`, 'not-yaml: cp-1: unterminated quoted string'],
    [
      'without machine fields',
      () => 'version: v1alpha1\nmachine:\n',
      'not-a-machine-configuration: cp-1, machine: the v1alpha1 document has no machine fields',
    ],
    [
      'with two providers in one item',
      () => withProvider({ identity: {}, kms: {} }),
      `bad-value: cp-1, ${provider}: expected exactly one provider, found identity, kms`,
    ],
    [
      'with no provider',
      () => withProvider({}),
      `bad-value: cp-1, ${provider}: expected exactly one provider, found none`,
    ],
    [
      'with a provider without keys',
      () => withProvider({ secretbox: { keys: [] } }),
      `missing-value: cp-1, ${provider}: the secretbox provider has no keys; kube-apiserver would not start`,
    ],
    [
      'with a key without a name',
      () => withProvider({ secretbox: { keys: [{ secret: secret() }] } }),
      `missing-value: cp-1, ${provider}.secretbox.keys[0]: an encryption key without name`,
    ],
    [
      'with a key without a secret',
      () => withProvider({ secretbox: { keys: [{ name: 'key2', secret: null }] } }),
      `missing-value: cp-1, ${provider}.secretbox.keys[0]: an encryption key without secret`,
    ],
    [
      'with a key that is too short',
      () => withProvider({ secretbox: { keys: [{ name: 'key2', secret: 'AAAA' }] } }),
      `bad-value: cp-1, ${provider}.secretbox.keys[0].secret: secretbox key key2: expected 32 bytes, found 3`,
    ],
    [
      'with a document that is a list',
      () => `${plain()}---\n- a\n`,
      'not-a-machine-configuration: cp-1: expected a document of fields, found a list or a single value',
    ],
    [
      'with a merge key under cluster',
      () => plain().replace('cluster:\n', 'cluster:\n    <<: {}\n'),
      'indirect-value: cp-1, cluster.<<: a merge key can bring in certificates and keys from elsewhere; write the fields out',
    ],
    [
      'with brackets nested 200 levels deep',
      () => `${plain()}x: ${'['.repeat(200)}${']'.repeat(200)}\n`,
      'nesting: cp-1: is nested more than 100 levels deep',
    ],
  ])('and explains which value is invalid: %s', (_what, config, message) => {
    expect(refusal(config())).toBe(message);
  });

  it('when the config exceeds the size limit', () => {
    expect(refusal(`${plain()}#${'x'.repeat(16 * 1024 * 1024)}`)).toMatch(
      /^too-large: cp-1: has 1\d{7} characters, the limit is 1\d{7}$/,
    );
  });

  it('when two documents share a kind and a name, but not when they share only a kind', () => {
    const volume = (name: string) => `---\napiVersion: v1alpha1\nkind: UserVolumeConfig\nname: ${name}\n`;

    expect(refusal(plain() + volume('a') + volume('b'))).toBeUndefined();
    expect(refusal(plain() + volume('a') + volume('a'))).toMatch(
      /^duplicate-document: cp-1: a second UserVolumeConfig a document; the first is at line \d+$/,
    );
  });
});

describe('reading a control plane config succeeds', () => {
  const same = (bend: (config: string) => string) => {
    const config = aMachineConfig({ material: before });
    const bent = bend(config);

    expect(bent).not.toBe(config);
    expect(readMachineConfig(bent).talos).toEqual(readMachineConfig(config).talos);
  };

  it.each<[string, (config: string) => string]>([
    [
      'with keys in quotes',
      (config) => config.replace('machine:\n', "'machine':\n").replace('    ca:\n', '    "ca":\n'),
    ],
    ['with a directive before it', (config) => `%YAML 1.2\n---\n${config}`],
    ['with a redundant !!str tag', (config) => config.replace('        crt: ', '        crt: !!str ')],
    ['with an empty document beside it', (config) => `${config}---\n---\n# nothing\n`],
  ])('on unusual but valid YAML: %s', (_what, bend) => {
    same(bend);
  });
});

describe('a worker config without a cluster section', () => {
  const bare = () => `machine:\n  type: worker\n  ca:\n    crt: ${base64(before.talos.certificate.pem)}\n`;

  it('has no Kubernetes CA, so it matches no rotation stage (Foreign) and shows drift', () => {
    expect(readMachineConfig(bare()).kubernetes).toEqual({
      shape: 'legacy',
      issuing: undefined,
      besideIssuing: [],
      hasKey: false,
      keyFingerprint: undefined,
      accepted: [],
    });
    expect(stageOf(bare(), change(1))).toBe('Foreign');
    expect(drift(bare(), [change(1)], 'Dropping').map(({ field, found }) => `${field}: ${found}`)).toEqual([
      'cluster.ca: neither the old nor the new CA',
    ]);
  });

  it('can still be rendered for a Talos CA rotation', () => {
    expect(stageOf(renderStage(bare(), [change(0)], 'Accepting', TALOS), change(0))).toBe('Accepting');
  });
});

describe('openMachineConfig, which parses a config once for several queries', () => {
  it('gives the same summary, stage, drift and rendered text as the functions that parse the config on each call', () => {
    const config = aMachineConfig({ material: before });
    const open = openMachineConfig(config, 'cp-1');

    expect(open.text).toBe(config);
    expect(open.view()).toEqual(readMachineConfig(config));
    expect(open.standing(change(0))).toEqual({ stage: 'Before' });
    expect(open.drift(changes, 'Issuing')).toEqual(drift(config, changes, 'Issuing'));
    expect(open.render([change(0)], 'Issuing', TALOS)).toBe(renderStage(config, [change(0)], 'Issuing', TALOS));
  });
});

describe('YAML aliases in a machine config', () => {
  const withFields = (...lines: string[]) => aPlainWorker(before, lines);
  const words = (count: number) => Array.from({ length: count }, () => 'x').join(',');

  it.each<[string, () => string[]]>([
    ['a short list', () => [`  a: &a [${words(10)}]`, '  b: [*a, *a]']],
    ['a scalar that precedes a long list', () => ['  a: &a x', `  b: [${words(1000)}]`, '  c: [*a, *a]']],
    ['an earlier mapping', () => ['  a: &a', '    b: 1', '  c: *a', '  d: *a']],
    ['an undefined anchor', () => ['  a: [*b, *b]']],
  ])('are not refused by the expansion limit when they expand to little: aliases of %s', (_what, lines) => {
    expect(() => renderStage(withFields(...lines()), [change(0)], 'Accepting', TALOS)).not.toThrow(/aliases/);
  });

  it.each<[string, () => string[]]>([
    [
      'through nested aliases',
      () => [`  a: &a [${words(500)}]`, `  b: &b [${'*a,'.repeat(30)}]`, `  c: [${'*b,'.repeat(20)}]`],
    ],
    ['through self-reference', () => [`  a: &a [${words(500)},${'*a,'.repeat(30)}]`]],
    [
      'in block lists',
      () => [
        '  a: &a',
        ...Array.from({ length: 500 }, () => '    - x'),
        '  b:',
        ...Array.from({ length: 500 }, () => '    - *a'),
      ],
    ],
  ])('are refused when they expand to more than 200000 tokens %s', (_what, lines) => {
    expect(() => renderStage(withFields(...lines()), [change(0)], 'Accepting', TALOS)).toThrow(
      expect.objectContaining({
        kind: 'aliases',
        message: expect.stringContaining(
          'its aliases expand to more than 200000 words; Talos refuses such a document too',
        ),
      }),
    );
  });
});
