import { describe, expect, it } from 'vitest';
import { cipherLabel, IDENTITY } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey } from '../../../pkg/pki/index.ts';
import { keyNamesOf, withKeyNames } from './key-names.ts';

const KEY = createEncryptionKey('secretbox', 'key2');
const keys = (names: string) =>
  names
    .split(' ')
    .filter(Boolean)
    .map((name) => ({ ...KEY, name }));

/**
 * Runs `keyNamesOf`. Each string in `planes` lists the names that one control plane has for the key, with `!` in front
 * if its API server is not ready.
 */
function compare(planes: string[], stored = '', more = {}) {
  const found = keyNamesOf({
    planes: planes.map((each, index) => ({
      name: `cp${index + 1}`,
      keys: keys(each.replace('!', '')),
      isReady: !each.startsWith('!'),
      canRename: true,
      hasOwnKeys: false,
      ...more,
    })),
    stored: keys(stored),
    inEtcd: [],
  });
  return [found.all.map(({ name }) => name).join(' '), found.lacking.join(' '), found.withOtherNames.join(' ')];
}

describe('a repair that compares the names that control planes give the current encryption key', () => {
  it('finds no drift if the control planes agree and no config patch specifies a different name', () => {
    expect(compare(['key1', 'key1', '!key1'])).toEqual(['key1', '', '']);
  });

  it('encrypts under the name that the ready control planes use, even if they are a minority', () => {
    expect(compare(['!key2', 'key1', '!key2'])).toEqual(['key1 key2', 'cp1 cp2 cp3', 'cp1 cp3']);
  });

  it('adds the name from the stored encryption patch for decryption only, if the cluster encrypts under a different name', () => {
    expect(compare(['key2', 'key2'], 'key1')).toEqual(['key2 key1', 'cp1 cp2', 'cp1 cp2']);
    expect(compare(['key2 key1', 'key2 key1'], 'key1')).toEqual(['key2 key1', '', 'cp1 cp2']);
  });

  it('does not remove a surplus name if the control planes also hold keys that the user added', () => {
    expect(compare(['key2 key1', 'key2 key1'], '', { hasOwnKeys: true })).toEqual(['key2 key1', '', '']);
  });

  it('does not rename the key on a node before Talos 1.14, where key names are fixed', () => {
    expect(compare(['key2', '!key1'], '', { canRename: false })[1]).toBe('');
  });

  it("replaces the default name key2 with the cluster's name, and leaves encryption rules with other keys alone", () => {
    const other = { resources: ['configmaps'], ciphers: [createEncryptionKey('aesgcm', 'maps')] };

    const [secrets, maps] = withKeyNames([{ resources: ['secrets'], ciphers: [KEY, IDENTITY] }, other], keys('key1'));

    expect([secrets.ciphers.map(cipherLabel), maps]).toEqual([['secretbox:key1', 'identity'], other]);
  });
});
