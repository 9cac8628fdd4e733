import { expect, it } from 'vitest';
import { IDENTITY } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey } from '../../../pkg/pki/index.ts';
import type { KeyContext } from './context.ts';
import { rollbackWarning } from './key-files.ts';

const layoutWith = (name: string) => [
  { resources: ['secrets'], ciphers: [createEncryptionKey('secretbox', name), IDENTITY] },
];

it.each([
  ['legacy', 'key2', 'key2', expect.stringContaining('during the rotation')],
  ['legacy', 'key2', 'mine', expect.stringContaining('will not be able to roll back')],
  ['legacy', 'mine', 'other', false],
  ['typed', 'key2', 'mine', false],
])(
  'a key rotation warns that it prevents a Talos rollback only if a rollback was possible (%s config, key %s to %s)',
  (shape, from, to, expected) => {
    const nodes = [{ keys: { value: { serviceAccount: { shape }, layout: layoutWith(from) } } }];

    expect(rollbackWarning({ nodes } as unknown as KeyContext, layoutWith(to))).toEqual(expected);
  },
);
