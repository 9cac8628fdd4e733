import { expect, it } from 'vitest';
import { Secret } from '../../../pkg/pki/index.ts';
import { TalosError, type TalosMachine } from '../../../pkg/talos/index.ts';
import { mayCancelTry } from './pending-try.ts';

it.each([
  ['v1.13.2', 2n, false, true],
  ['v1.13.2', 1n, false, false],
  ['v1.12.0', 2n, true, false],
  ['v1.14.1', 2n, false, false],
])(
  'on %s with config version %s, stored %s, a dry run may cancel a try: %s',
  async (tag, version, isStored, expected) => {
    const configuration: TalosMachine['configuration'] = async (which) => {
      if (which === 'active' || isStored) return { config: Secret.of('machine-config', ''), version };
      throw new TalosError({
        kind: 'not-found',
        machine: 'cp1',
        call: 'Get',
        outcome: 'not-done',
        detail: 'no such resource',
      });
    };

    expect(await mayCancelTry({ configuration }, tag)).toBe(expected);
  },
);
