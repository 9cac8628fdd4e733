// Preloaded with `node --import`: plants the bug that MUTANT names as the product's modules load.
import { registerHooks } from 'node:module';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { mutated } from '../patched.ts';
import { MUTANTS } from './index.ts';

const mutant = MUTANTS.find(({ name }) => name === process.env.MUTANT);
if (mutant === undefined) throw new Error(`MUTANT: no planted bug is named "${process.env.MUTANT}"`);

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    const path = url.startsWith('file:') ? fileURLToPath(url) : url;
    return mutant.edits.some(({ file }) => resolve(file) === path)
      ? { ...loaded, source: mutated(mutant, path) }
      : loaded;
  },
});
