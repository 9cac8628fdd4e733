import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { bundleFromParts, bundlePartsOf } from '../../../pkg/bundle/index.ts';
import { layoutDigest, readLayout } from '../../../pkg/machineconfig/index.ts';
import { aMachineConfig, someMaterial } from '../../../test/builders/machine-config.ts';
import { documentsIn, ENCRYPTION_PATCH_DOCUMENT } from '../../store/documents.ts';
import { readCurrentLayout } from '../../store/retired-keys.ts';
import { beyondBundle } from './beyond-bundle.ts';

const material = await someMaterial();
const base = aMachineConfig({ material })
  .replaceAll('c2VjcmV0', btoa('s'.repeat(32)))
  .replace(/^ +secretboxEncryptionSecret: .*\n/m, '');

const key = (name: string, fill: string, length = 32) => ({ keys: [{ name, secret: btoa(fill.repeat(length)) }] });
const IDENTITY = { identity: {} };
const KMS = { kms: { apiVersion: 'v2', name: 'vault', endpoint: 'unix:///kms.sock' } };

function withRules(...resources: object[]): string {
  const document = { apiVersion: 'v1alpha1', kind: 'KubeEtcdEncryptionConfig', config: { resources } };
  return `${base}---\n${stringify(document, { aliasDuplicateObjects: false })}`;
}

function forSecrets(...providers: object[]): string {
  return withRules({ resources: ['secrets'], providers });
}

function imported(config: string) {
  const { bundle } = bundleFromParts(bundlePartsOf(config, 'cp1'), { path: 'secrets.yaml' });
  return { bundle, ...beyondBundle(config, bundle, 'cp1') };
}

describe('importing a cluster from a control plane config', () => {
  it.each([
    ['the generated secretbox key', false, forSecrets({ secretbox: key('key2', 'a') }, IDENTITY)],
    ['the generated aescbc key', false, forSecrets({ aescbc: key('key1', 'a') }, IDENTITY)],
    ['a key with its own name', true, forSecrets({ secretbox: key('mine', 'a') }, IDENTITY)],
    ['aesgcm', true, forSecrets({ aesgcm: key('key2', 'a') }, IDENTITY)],
    ['a short aesgcm key', true, forSecrets({ aesgcm: key('key2', 'a', 16) })],
    ['aesgcm before the generated key', true, forSecrets({ aesgcm: key('a', 'a') }, { secretbox: key('key2', 'b') })],
    ['both generated keys', true, forSecrets({ secretbox: key('key2', 'a') }, { aescbc: key('key1', 'b') })],
    ['a key that only reads', true, forSecrets(IDENTITY, { secretbox: key('key2', 'a') })],
    ['KMS', true, forSecrets(KMS, IDENTITY)],
    [
      'a rule for ConfigMaps',
      true,
      withRules(
        { resources: ['configmaps'], providers: [{ aesgcm: key('a', 'a') }] },
        { resources: ['secrets'], providers: [{ secretbox: key('key2', 'b') }] },
      ),
    ],
  ])(
    'preserves the encryption config, in a patch if the bundle cannot hold it: %s',
    async (_name, needsPatch, config) => {
      const { bundle, encryptionPatch } = imported(config);
      const store = documentsIn(new Map(encryptionPatch ? [[ENCRYPTION_PATCH_DOCUMENT, encryptionPatch]] : []));

      expect(layoutDigest(await readCurrentLayout(store, bundle))).toBe(layoutDigest(readLayout(config, 'cp1')));
      expect(encryptionPatch !== undefined).toBe(needsPatch);
      // `talosctl gen config` requires exactly one of these two keys.
      expect([bundle.secretboxEncryptionSecret, bundle.aescbcEncryptionSecret].filter(Boolean)).toHaveLength(1);
    },
  );

  it('tells the user which --talos-version generates a config that keeps the cluster’s aescbc key', () => {
    expect(imported(forSecrets({ aescbc: key('key1', 'a') }, IDENTITY)).warnings.join()).toContain(
      '--talos-version v1.2',
    );
  });

  it('writes no encryption patch if the node and the bundle have different keys of the same name', () => {
    const { bundle } = imported(forSecrets({ secretbox: key('key2', 'a') }));

    expect(beyondBundle(forSecrets({ secretbox: key('key2', 'b') }), bundle, 'cp1').encryptionPatch).toBeUndefined();
  });

  it.each([
    ['KMS v1 is not supported', forSecrets({ kms: { name: 'old', endpoint: 'unix:///kms.sock' } })],
    ['does not encrypt Secrets', base],
    ['has no cluster.id', base.replaceAll(/^ +(id|secret): .*\n/gm, '')],
  ])('warns about an unsupported or missing setting: "%s"', (warning, config) => {
    expect(imported(config).warnings.join('\n')).toContain(warning);
  });
});
