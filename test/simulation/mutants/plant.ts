// Preloaded with `node --import`. As the product's modules load, it applies the source edits that the MUTANT
// environment variable gives as JSON.
import { registerHooks } from 'node:module';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { mutated, type Patch } from '../patched.ts';

const mutant: Patch = JSON.parse(process.env.MUTANT ?? '');

registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    const path = url.startsWith('file:') ? fileURLToPath(url) : url;
    return mutant.edits.some(({ file }) => resolve(file) === path)
      ? { ...loaded, source: mutated(mutant, path) }
      : loaded;
  },
});
