import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { build, type Plugin } from 'esbuild';
import type { Mutant } from './mutants/mutant.ts';

/** A named set of edits to the source. */
export type Patch = Pick<Mutant, 'name' | 'edits'>;

/** Bundles a program of this repository for Node.js, with a patch applied. Throws if the patch no longer applies. */
export async function buildPatched(patch: Patch, entry: string, outfile: string): Promise<void> {
  await build({
    entryPoints: [entry],
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node26',
    format: 'esm',
    mainFields: ['module', 'main'],
    keepNames: true,
    logLevel: 'silent',
    external: ['esbuild'],
    plugins: [patched(patch)],
    banner: { js: "import { createRequire } from 'node:module';\nconst require = createRequire(import.meta.url);" },
  });
}

/** Returns a file's text with the edits applied. Throws if an edit no longer applies. */
export function mutated({ name, edits }: Patch, path: string): string {
  let contents = readFileSync(path, 'utf8');
  for (const { file, find, replace } of edits) {
    if (resolve(file) !== resolve(path)) continue;
    if (!contents.includes(find)) throw new Error(`mutant "${name}" does not fit ${file} any more`);
    contents = contents.replace(find, () => replace);
  }
  return contents;
}

function patched(patch: Patch): Plugin {
  return {
    name: 'mutant',
    setup(compiler) {
      compiler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        if (!patch.edits.some(({ file }) => resolve(file) === path)) return undefined;
        return { contents: mutated(patch, path), loader: 'ts' as const };
      });
    },
  };
}
