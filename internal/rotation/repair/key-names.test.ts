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

describe('in a repair, the names of the current encryption key', () => {
  it('do not count as drift if the control planes agree and no patch specifies other names', () => {
    expect(compare(['key1', 'key1', '!key1'])).toEqual(['key1', '', '']);
  });

  it('start with the name that the ready control planes write with, even if those are a minority', () => {
    expect(compare(['!key2', 'key1', '!key2'])).toEqual(['key1 key2', 'cp1 cp2 cp3', 'cp1 cp3']);
  });

  it('gain the name from the encryption patch for reading only, if the cluster works with another name', () => {
    expect(compare(['key2', 'key2'], 'key1')).toEqual(['key2 key1', 'cp1 cp2', 'cp1 cp2']);
    expect(compare(['key2 key1', 'key2 key1'], 'key1')).toEqual(['key2 key1', '', 'cp1 cp2']);
  });

  it("are added but never removed if a key rotation would replace one of the user's own keys", () => {
    expect(compare(['key2 key1', 'key2 key1'], '', { hasOwnKeys: true })).toEqual(['key2 key1', '', '']);
  });

  it('are not changed on a node before Talos 1.14, where key names are fixed', () => {
    expect(compare(['key2', '!key1'], '', { canRename: false })[1]).toBe('');
  });

  it('replace the default name in the layout of a node that lacked the key, and leave other rules alone', () => {
    const other = { resources: ['configmaps'], ciphers: [createEncryptionKey('aesgcm', 'maps')] };

    const [secrets, maps] = withKeyNames([{ resources: ['secrets'], ciphers: [KEY, IDENTITY] }, other], keys('key1'));

    expect([secrets.ciphers.map(cipherLabel), maps]).toEqual([['secretbox:key1', 'identity'], other]);
  });
});
