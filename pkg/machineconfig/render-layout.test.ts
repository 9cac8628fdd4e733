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

describe('renderLayout', () => {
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
  ])('takes a config with %s through any layout', (_style, first) => {
    let config = first;
    for (const layout of LAYOUTS) {
      config = renderLayout(config, layout, 'cp1');
      expect(readLayout(config, 'cp1')).toEqual(layout);
      expect(renderLayout(config, layout, 'cp1')).toBe(config);
    }
  });

  it('leaves the other documents as they are', () => {
    for (const layout of LAYOUTS) expect(withoutRules(renderLayout(typed, layout, 'cp1'))).toEqual(withoutRules(typed));
  });

  it('refuses to change the resources of a rule', () => {
    expect(() => renderLayout(typed, [{ resources: ['configmaps'], ciphers: [box] }], 'cp1')).toThrow(
      'not those of this rotation',
    );
  });

  it('refuses KMS v1', () => {
    const config = withEncryptionRules(typed, [{ resources, providers: [{ kms: { name: 'old', cachesize: 100 } }] }]);
    expect(() => readLayout(config, 'cp1')).toThrow('KMS v1 is not supported');
  });
});
