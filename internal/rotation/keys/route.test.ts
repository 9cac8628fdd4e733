import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { KeyRotationSpec, LOCAL_PROVIDERS } from '../../../api/v1alpha1/index.ts';
import { type Cipher, cipherLabel, type EncryptionLayout, IDENTITY } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey, type EncryptionKey } from '../../../pkg/pki/index.ts';
import { adoptLayouts, ciphersOf, clashes, includesCipher } from './adopt.ts';
import { temporaryName } from './key-name.ts';
import { ciphersFor, writerFor } from './resources.ts';
import { currentKeyMaterial, rotationToCurrent } from './restored.ts';
import { finalLayout, isRemoval, needsPatch, POSITIONS, planRoute } from './route.ts';

function key(name: string, fill: number, provider: EncryptionKey['provider'] = 'secretbox'): EncryptionKey {
  return createEncryptionKey(provider, name, (length) => Buffer.alloc(length, fill));
}

const OLD = key('key2', 1);
const NEW = { secret: key('new', 7).secret, readKeys: [] };
const KMS = { provider: 'kms', name: 'vault', endpoint: 'unix:///a.sock' } as const;

function secrets(...ciphers: Cipher[]): EncryptionLayout {
  return [{ resources: ['secrets'], ciphers }];
}

function temporarily(each: EncryptionKey): EncryptionKey {
  return { ...each, name: temporaryName(each, []) };
}

function textOf(layout: EncryptionLayout): string {
  return layout.map(({ resources, ciphers }) => `${resources}=${ciphers.map(cipherLabel).join(' ')}`).join('; ');
}

describe('planRoute, which plans the encryption config of each step,', () => {
  it('gives the new key a temporary name first, and the name key2 once the old key is removed', () => {
    const [temporary, final] = [key('ichor-4bb06f8e4e3a', 7), key('key2', 7)];
    const route = planRoute(secrets(OLD), {}, NEW);

    expect(route).toEqual(
      [[OLD], [OLD, temporary], [temporary, OLD], [temporary, final], [final, temporary], [final]].map((each) =>
        secrets(...each),
      ),
    );
    expect(needsPatch(finalLayout(route))).toBe(false);
  });

  it.each<[EncryptionLayout, KeyRotationSpec, string, boolean]>([
    [secrets(IDENTITY), {}, 'secrets=secretbox:key2 identity', false],
    [secrets(key('key1', 1, 'aescbc')), { provider: 'secretbox' }, 'secrets=secretbox:key2', false],
    [secrets(key('key1', 1, 'aescbc'), IDENTITY), {}, 'secrets=aescbc:key1 identity', true],
    [secrets(key('mine', 1, 'aescbc')), { provider: 'aescbc' }, 'secrets=aescbc:mine', true],
    [secrets(key('key1', 1)), {}, 'secrets=secretbox:key1', true],
    [secrets(key('key1', 1)), { keyName: 'key2' }, 'secrets=secretbox:key2', false],
    [secrets(key('key1', 1)), { provider: 'aesgcm' }, 'secrets=aesgcm:key-4bb06f8e4e3a', true],
    [secrets(key('key1', 1)), { retainKeys: 1 }, 'secrets=secretbox:key-4bb06f8e4e3a secretbox:key1', true],
    [secrets(key('r3-0123abcd', 1)), {}, 'secrets=secretbox:key2', false],
    [secrets(temporarily(key('key1', 2)), key('key1', 1)), {}, 'secrets=secretbox:key1', true],
    [
      [...secrets(key('key1', 1)), { resources: ['configmaps'], ciphers: [key('maps', 2, 'aesgcm'), IDENTITY] }],
      {},
      'secrets=secretbox:key1; configmaps=aesgcm:maps identity',
      true,
    ],
    [secrets(KMS), { provider: 'secretbox' }, 'secrets=secretbox:key2', false],
    [secrets(KMS), {}, 'secrets=kms:vault', true],
    [
      secrets(OLD),
      { kms: KMS, resources: ['configmaps'] },
      'secrets=kms:vault; configmaps=kms:vault-rule1 identity',
      true,
    ],
    [secrets(key('b', 2), OLD), { keyName: 'c', retainKeys: 1 }, 'secrets=secretbox:c secretbox:b', true],
    [
      secrets(OLD),
      { resources: ['deployments.apps', '*.apps', '*.'] },
      'secrets=secretbox:key2; *.apps,*.=secretbox:key2 identity',
      true,
    ],
    [
      [
        { resources: ['events'], ciphers: [IDENTITY, OLD] },
        { resources: ['*.*'], ciphers: [OLD] },
      ],
      { resources: ['configmaps'] },
      'events=identity; *.*=secretbox:key2',
      true,
    ],
  ])('derives the final keys from the current config and the spec (%#)', (before, spec, expected, isPatched) => {
    const final = finalLayout(planRoute(before, spec, NEW));
    expect([textOf(final), needsPatch(final)]).toEqual([expected, isPatched]);
  });

  it.each(['key1', 'my key', 'ichor-4bb06f8e4e3a', 'ichor-4bb06f8e4e3a-new'])(
    'keeps the key name %s, and never gives two keys the same name during the rotation',
    (name) => {
      const route = planRoute(secrets(key(name, 1), key('ichor-4bb06f8e4e3a-new-new', 2)), {}, NEW);

      expect(finalLayout(route)).toEqual(secrets(key(name, 7)));
      for (const [index, layout] of route.entries()) {
        const neighbours = [...ciphersOf(layout), ...(index === 2 ? [] : ciphersOf(route[index + 1] ?? []))];
        expect(neighbours.some((a) => neighbours.some((b) => clashes(a, b)))).toBe(false);
      }
    },
  );

  it.each(['key1', 'my key'])("restores the store's key names after an etcd restore (key name %s)", (name) => {
    const layout = [...secrets(key(name, 7)), { resources: ['configmaps'], ciphers: [key('maps', 7, 'aesgcm')] }];
    const current = { layout, key: key(name, 7) };
    const restored = layout.map(({ resources }) => ({ resources, ciphers: [OLD] }));
    const spec = KeyRotationSpec.parse(rotationToCurrent(current));

    expect(finalLayout(planRoute(restored, spec, currentKeyMaterial(current)))).toEqual(layout);
  });

  it('plans no change for a cluster that already moved to a KMS, even if Secrets are not in the first encryption rule', () => {
    const before = [{ resources: ['configmaps'], ciphers: [OLD] }, ...secrets(OLD)];
    const moved = finalLayout(planRoute(before, { kms: KMS }, NEW));

    expect(finalLayout(planRoute(moved, {}, NEW))).toEqual(moved);
  });

  it.each<[string, EncryptionLayout, KeyRotationSpec]>([
    ['does not allow events.events.k8s.io', secrets(OLD), { resources: ['events.events.k8s.io'] }],
    ['needs the name and endpoint', secrets(OLD), { provider: 'kms' }],
    ['in use with another endpoint', secrets(KMS), { kms: { ...KMS, endpoint: 'unix:///b.sock' } }],
    [
      'leaves configmaps unencrypted',
      [...secrets(OLD), { resources: ['*.'], ciphers: [IDENTITY] }],
      { resources: ['configmaps'] },
    ],
  ])('refuses an invalid request with the error "%s"', (message, before, spec) => {
    expect(() => planRoute(before, spec, NEW)).toThrow(message);
  });

  it('lets each step read what the adjacent steps write, and removes keys only in removal steps', async () => {
    const befores = fc.shuffledSubarray<Cipher>([OLD, key('b', 2), key('key1', 3, 'aescbc'), KMS, IDENTITY], {
      minLength: 1,
    });
    const specs = fc.record({
      provider: fc.constantFrom(...LOCAL_PROVIDERS),
      keyName: fc.constantFrom(undefined, 'key2', 'b', 'c'),
      retainKeys: fc.nat(3),
      resources: fc.subarray(['configmaps', '*.', '*.*']),
    });
    const property = fc.property(
      befores,
      specs,
      fc.constantFrom('secrets', 'configmaps'),
      (ciphers, spec, resource) => {
        const route = planRoute(secrets(...ciphers), spec, NEW);
        const reads = (layout: EncryptionLayout, cipher: Cipher): boolean =>
          includesCipher([writerFor(layout, resource), ...ciphersFor(layout, resource)], cipher);
        route.reduce((previous, next, index) => {
          expect(reads(previous, writerFor(next, resource)) && reads(next, writerFor(previous, resource))).toBe(true);
          expect(isRemoval(POSITIONS[index]) || ciphersFor(previous, resource).every((each) => reads(next, each))).toBe(
            true,
          );
          expect(ciphersOf(next).some((a, _, all) => all.some((b) => clashes(a, b)))).toBe(false);
          return next;
        });
      },
    );
    await fc.assert(property, { seed: 17, numRuns: 200 });
  });
});

describe('adoptLayouts, which reconciles control planes with different encryption configs,', () => {
  const adopt = (...layouts: EncryptionLayout[]): EncryptionLayout =>
    adoptLayouts(layouts.map((layout, index) => ({ name: `cp${index + 1}`, layout })));

  it('merges configs into one that decrypts with every key and encrypts with a key that all nodes have', () => {
    expect(adopt(secrets(key('b', 2), OLD), secrets(OLD))).toEqual(secrets(OLD, key('b', 2)));
  });

  it.each([
    ['names one key in cp1 and a different key in cp2', secrets(key('key2', 2))],
    ['none of these keys is on all of them', secrets(key('renamed', 1))],
    ['but cp2 for [*.*]', [{ resources: ['*.*'], ciphers: [OLD] }]],
  ])('refuses conflicting nodes with the error "%s"', (message, other) => {
    expect(() => adopt(secrets(OLD), other)).toThrow(message);
  });
});
