import { expect, it } from 'vitest';
import { Secret } from '../../../pkg/pki/index.ts';
import { TalosError } from '../../../pkg/talos/index.ts';
import { mayCancelTry } from './pending-try.ts';

const absent = new TalosError({ kind: 'not-found', machine: 'cp1', call: 'Get', outcome: 'not-done', detail: 'none' });

it.each([
  ['v1.13.2', 2n, {}, true],
  ['v1.13.2', 1n, {}, false],
  ['v1.12.0', 2n, { persistent: 'running' }, false],
  ['v1.11.0', 2n, { persistent: 'earlier' }, true],
  ['v1.9.6', 2n, { file: 'earlier' }, true],
  ['v1.9.6', 2n, { file: 'running' }, false],
  ['v1.14.1', 2n, {}, false],
])(
  'detects whether a dry run could cancel a --mode try rollback (Talos %s, config version %s, stored configs %o): %s',
  async (tag, version, stored, expected) => {
    const shown = { active: 'running', ...stored };
    const text = async (which) => shown[which] ?? Promise.reject(absent);
    const client = {
      configuration: async (which) => ({ config: Secret.of('machine-config', await text(which)), version }),
      readFile: async () => Buffer.from(await text('file')),
    };

    expect(await mayCancelTry(client, tag)).toBe(expected);
  },
);
