import { describe, expect, it } from 'vitest';
import { createEncryptionKey } from '../../../pkg/pki/index.ts';
import { generatorNotes, generatorSteps } from './generator-advice.ts';

const layout = (name: string) => [{ resources: ['secrets'], ciphers: [createEncryptionKey('secretbox', name)] }];

function stepsAfter(from: string, to: string): string {
  const history = [{ from: { provider: 'secretbox', name: from }, to: { provider: 'secretbox', name: to } }];
  return generatorSteps({ needsPatch: to !== 'key2', history })
    .map(({ text }) => text)
    .join('\n');
}

describe('the advice on a key rotation for users who generate their own machine configs', () => {
  it('says which secret to update in a config patch if the encryption key keeps the name key2', () => {
    expect(stepsAfter('key2', 'key2')).toMatch(
      /keep the patch.*secret of secretbox:key2.*secretboxencryptionsecret\.$/,
    );
  });

  it('gives the new name of the encryption key if the rotation renamed it', () => {
    expect(stepsAfter('key1', 'key2')).toMatch(
      /^The key is now secretbox:key2, not secretbox:key1\..*\n.*keep the patch/,
    );
  });

  it('is shown in the plan as a risk if the key name changes, and otherwise as something to check', () => {
    const ranks = (to: string) =>
      generatorNotes({ before: layout('key1'), final: layout(to), needsPatch: to !== 'key2' }).map(({ rank }) => rank);

    expect([ranks('key2'), ranks('key1')]).toEqual([['risk'], ['check']]);
  });
});
