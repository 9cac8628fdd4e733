import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { mutated } from '../patched.ts';
import { hunt } from './hunt.ts';
import { MUTANTS } from './index.ts';

describe('planted bugs', () => {
  it.each(MUTANTS)('still apply to the source: $name', (mutant) => {
    for (const { file } of mutant.edits) expect(mutated(mutant, file)).not.toBe(readFileSync(file, 'utf8'));
  });

  it('are caught by a run that fails with the bug and passes on the unchanged product', async () => {
    const mutant = MUTANTS.find(({ name }) => name.startsWith('leaked fingerprints'));

    expect((await hunt(mutant, 1, 300))?.failure).toContain('is not listed');
  });
});
