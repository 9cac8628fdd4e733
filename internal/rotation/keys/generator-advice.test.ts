import { describe, expect, it } from 'vitest';
import { createEncryptionKey } from '../../../pkg/pki/index.ts';
import { generatorNotes, generatorSteps } from './generator-advice.ts';

const layout = (name: string) => [{ resources: ['secrets'], ciphers: [createEncryptionKey('secretbox', name)] }];

function stepsAfter(from: string, to: string): string {
  const history = [{ from: { provider: 'secretbox', name: from }, to: { provider: 'secretbox', name: to } }];
  return generatorSteps({ needsPatch: to !== 'key2', history }).join('\n');
}

describe('advice for generated configs', () => {
  it('tells a user whose config patch sets the key named key2 which value to update', () => {
    expect(stepsAfter('key2', 'key2')).toMatch(
      /keep the patch.*secret of secretbox:key2.*secretboxencryptionsecret\.$/,
    );
  });

  it('gives the new key name after a rotation that renamed key1 to key2, as earlier releases did', () => {
    expect(stepsAfter('key1', 'key2')).toMatch(
      /^The key is now secretbox:key2, not secretbox:key1\..*\n.*keep the patch/,
    );
  });

  it('is ranked as a risk if the key name changes, and as a check if it does not', () => {
    const ranks = (to: string) =>
      generatorNotes({ before: layout('key1'), final: layout(to), needsPatch: to !== 'key2' }).map(({ rank }) => rank);

    expect([ranks('key2'), ranks('key1')]).toEqual([['risk'], ['check']]);
  });
});
