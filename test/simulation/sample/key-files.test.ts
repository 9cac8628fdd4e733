import { expect, it } from 'vitest';
import { createMint } from '../../../internal/simulator/index.ts';
import { documentsIn } from '../../../internal/store/index.ts';
import { readRetiredKeys, retireKeys } from '../../../internal/store/retired-keys.ts';
import { cipherFingerprint } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey } from '../../../pkg/pki/index.ts';
import { KEY_CHECKERS, run } from '../harness/index.ts';
import { keyRotation } from '../key-scenarios.ts';
import { failuresOf } from '../verdict.ts';

const mint = await createMint(2);

it('a key rotation leaves no Talos 1.14 document in a legacy config, even if it is killed after an apply', async () => {
  const scenario = { ...keyRotation('1+0'), shape: 'legacy' } as const;
  const plain = await run(scenario, { mint, checkers: [] });
  const applies = [...plain.calls.entries()].filter(([, call]) => call.startsWith('ApplyConfiguration'));
  expect(applies).toHaveLength(5);

  // The third apply moves the service-account key back to its legacy field, and the fifth the encryption key.
  for (const [at] of applies.filter((_, index) => index === 2 || index === 4)) {
    const killed = { ...scenario, faults: [{ at, outcome: 'crash-after' } as const] };
    const result = await run(killed, { mint, checkers: KEY_CHECKERS });

    expect(failuresOf(killed, result)).toEqual([]);
    expect(result.world.planes().map(({ config }) => config)).toEqual([expect.not.stringMatching(/^kind: Kube/m)]);
  }
});

it.each([
  [undefined, 3],
  [2, 2],
])(
  'a rotation with keepRetiredKeys %s keeps %i retired keys, and records any that it pruned',
  async (keepRetiredKeys, kept) => {
    const [oldest, older] = [createEncryptionKey('secretbox', 'key2'), createEncryptionKey('secretbox', 'key2')];
    const earlier = new Map<string, string>();
    for (const key of [oldest, older]) await retireKeys(documentsIn(earlier), [key], { now: 0, operation: 'earlier' });

    const { store, operation } = await run(keyRotation('1+0', { keepRetiredKeys }), {
      mint,
      checkers: [],
      beside: async (_world, own) => {
        for (const [name, text] of earlier) own.texts.set(name, text);
        const { open } = own;
        own.open = (...how) => ({ ...open(...how), exportedKeys: async () => [oldest, older].map(cipherFingerprint) });
      },
    });

    expect(new Set((await readRetiredKeys(documentsIn(store.texts))).map(cipherFingerprint)).size).toBe(kept);
    const evidence = JSON.stringify(operation?.status.keyRotation?.evidence);
    expect(evidence.includes(`pruned the retired keys secretbox:key2 (${cipherFingerprint(oldest).slice(0, 16)}`)).toBe(
      kept === 2,
    );
  },
);
