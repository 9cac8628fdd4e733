import type { Happening, Scenario } from '../harness/index.ts';
import { keyRotation, TOKEN_WAIT } from '../key-scenarios.ts';
import { edit, type Mutant } from './mutant.ts';

function encryption(topology: string, ...happenings: Happening[]): Scenario {
  return { ...keyRotation(topology, { targets: ['etcd-encryption'] }), happenings };
}

/** cp3 returns to its first config at each of these seconds. */
function reverted(...seconds: number[]): Scenario[] {
  return seconds.map((at) => encryption('3+0', { at: at * 1_000, what: 'revert', machine: 'cp3', steps: 9 }));
}

const STORAGE = 'internal/engine/keys/storage.ts';
const ROLLOUT = 'internal/rotation/keys/rollout.ts';

/** Faults in the rotation of the encryption key and the service-account key. */
export const KEY_MUTANTS: readonly Mutant[] = [
  {
    name: 'keys: both etcd scans are ignored',
    row: 'S15',
    edits: [edit(STORAGE, '  if (groups.length === 0) return undefined;\n', '  if (groups) return undefined;\n')],
    scenarios: [encryption('1+0', { at: 0, what: 'missed-secret' })],
  },
  {
    name: 'keys: no wait for tokens',
    row: 'S5',
    edits: [
      edit('internal/rotation/keys/tokens.ts', '  if (left > 0) return waitMore(', '  if (false) return waitMore('),
    ],
    scenarios: [{ ...keyRotation('1+0', { targets: ['service-account'] }), settings: TOKEN_WAIT }],
  },
  {
    name: 'keys: the loaded keys are not verified',
    row: 'S15',
    edits: [edit(ROLLOUT, 'running === 1 ? whyNotLoaded(keys, node) :', 'running === 1 ? undefined :')],
    scenarios: [encryption('3+0', { at: 0, what: 'stale-key-files', machine: 'cp3', forMs: 60_000 })],
  },
  {
    name: 'keys: the new key equals the old one',
    row: 'S19',
    edits: [
      edit(
        'internal/engine/keys/material.ts',
        '    ...tools.newKey(),\n',
        '    ...tools.newKey(),\n    secret: bundle.secretboxEncryptionSecret,\n',
      ),
    ],
    scenarios: [encryption('1+0')],
  },
  {
    name: 'keys: a node that fell behind is changed last',
    row: 'S15',
    edits: [edit(ROLLOUT, 'const isLagging = indexes.length > 0 &&', 'const isLagging = false &&')],
    // Ichor dies around the start of Issuing, and cp3 is reverted before it is back.
    scenarios: Array.from({ length: 12 }, (_, index) => ({
      ...encryption('3+0', { at: 30_000, what: 'revert', machine: 'cp3', steps: 9 }),
      faults: [{ at: 24 + index, outcome: 'crash-before' }],
      awayMs: 60_000,
    })),
  },
  {
    name: 'keys: a node that fell behind writes with a key that others have removed',
    row: 'S15',
    edits: [edit(ROLLOUT, 'isLagging && !isAnyAhead &&', 'isLagging &&')],
    scenarios: reverted(68, 72, 76),
  },
];
