import { describe, expect, it } from 'vitest';
import { aMachineConfig, PLAIN_STYLE, someMaterial, withEncryptionRules } from '../../test/builders/machine-config.ts';
import { createEncryptionKey } from '../pki/index.ts';
import { type EncryptionLayout, IDENTITY } from './encryption-layout.ts';
import { readLayout, renderLayout } from './render-layout.ts';

const material = await someMaterial();
const typed = aMachineConfig({ material, shape: 'typed' });
const [box, cbc] = [createEncryptionKey('secretbox', '2026'), createEncryptionKey('aescbc', 'true')];
const kms = { provider: 'kms', name: 'vault', endpoint: 'unix:///run/kms.sock', timeout: '3s' } as const;
const resources = ['secrets'];

const LAYOUTS: readonly EncryptionLayout[] = [
  [
    { resources, ciphers: [box, cbc, { ...box, name: 'again' }, kms] },
    { resources: ['*.*'], ciphers: [IDENTITY, box] },
  ],
  [{ resources, ciphers: [cbc] }],
  [{ resources, ciphers: [box, { ...box, name: 'key2' }, IDENTITY] }],
];

function withoutRules(config: string): string[] {
  return config.split(/^---/m).filter((document) => !document.includes('KubeEtcdEncryptionConfig'));
}

describe('writing an encryption layout (rules, providers and keys) into a machine config', () => {
  it.each([
    ['typed documents', typed],
    ['legacy fields', aMachineConfig({ material })],
    [
      'CRLF and no final newline',
      aMachineConfig({
        material,
        shape: 'typed',
        style: { ...PLAIN_STYLE, indent: 2, eol: '\r\n', hasLastNewline: false },
      }),
    ],
    ['flow style', withEncryptionRules(typed, [{ resources, providers: [{ identity: {} }] }])],
  ])('gives a config from which the same layout is read back: %s', (_style, first) => {
    let config = first;
    for (const layout of LAYOUTS) {
      config = renderLayout(config, layout, 'cp1');
      expect(readLayout(config, 'cp1')).toEqual(layout);
      expect(renderLayout(config, layout, 'cp1')).toBe(config);
    }
  });

  it('changes no document except KubeEtcdEncryptionConfig', () => {
    for (const layout of LAYOUTS) expect(withoutRules(renderLayout(typed, layout, 'cp1'))).toEqual(withoutRules(typed));
  });

  it.each(['\n', '\r\n'] as const)(
    'moves keys from KubeEtcdEncryptionConfig back to the legacy fields once the layout fits those fields (%j)',
    (eol) => {
      const single = aMachineConfig({ material, style: { ...PLAIN_STYLE, eol } });
      const [key2, key1] = [
        { ...box, name: 'key2' },
        { ...cbc, name: 'key1' },
      ];
      const moved = renderLayout(single, [{ resources, ciphers: [box, key2, IDENTITY] }], 'cp1');
      expect(moved).toContain('KubeEtcdEncryptionConfig');

      for (const ciphers of [
        [key2, IDENTITY],
        [key2, key1, IDENTITY],
      ]) {
        const config = renderLayout(moved, [{ resources, ciphers }], 'cp1');
        expect(readLayout(config, 'cp1')).toEqual([{ resources, ciphers }]);
        expect(config).not.toContain('KubeEtcdEncryptionConfig');
      }
      const restored = renderLayout(moved, readLayout(single, 'cp1'), 'cp1');
      expect(restored.split(eol).sort()).toEqual(single.split(eol).sort());
    },
  );

  it('keeps KubeEtcdEncryptionConfig if the user wrote it, or if legacy fields cannot express the layout', () => {
    const [key2, key1] = [
      { ...box, name: 'key2' },
      { ...cbc, name: 'key1' },
    ];
    const moved = renderLayout(aMachineConfig({ material }), [{ resources, ciphers: [box, IDENTITY] }], 'cp1');
    const generated = [{ resources, ciphers: [key2, IDENTITY] }];
    for (const [config, layout] of [
      [moved, [{ resources, ciphers: [key2] }]],
      [moved, [{ resources, ciphers: [IDENTITY] }]],
      [moved, [{ resources, ciphers: [key1, key2, IDENTITY] }]],
      [moved, [...generated, { resources: ['configmaps'], ciphers: [key2, IDENTITY] }]],
      [moved.replace(/^# Ichor.*\n/m, ''), generated],
      [`${moved}futureField: true\n`, generated],
    ] as const) {
      expect(renderLayout(config, layout, 'cp1')).toContain('KubeEtcdEncryptionConfig');
    }
  });

  it('refuses to change which Kubernetes resources a rule encrypts', () => {
    expect(() => renderLayout(typed, [{ resources: ['configmaps'], ciphers: [box] }], 'cp1')).toThrow(
      'not those of this rotation',
    );
  });

  it('refuses KMS v1', () => {
    const config = withEncryptionRules(typed, [{ resources, providers: [{ kms: { name: 'old', cachesize: 100 } }] }]);
    expect(() => readLayout(config, 'cp1')).toThrow('KMS v1 is not supported');
  });
});
