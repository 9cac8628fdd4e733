import { chmod, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import { build, type Plugin } from 'esbuild';
import { NOTICES_FILE, notices } from './packaging/notices.ts';

/**
 * Builds `dist/`, or the directory given as an argument. The output is a small `ichor.js` and the chunks that each
 * command loads on demand. A single file would be read in full at every start, which dominates the start-up time
 * (measured: 10 times that of bare Node.js, against 1.3 times with chunks). The output needs only Node.js to run.
 */
/**
 * commander imports child_process to run subcommands as separate programs. Ichor has no such subcommands, and the
 * import takes a third of the start-up time.
 */
const withoutChildProcess: Plugin = {
  name: 'commander-without-child-process',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^node:child_process$/ }, ({ importer }) =>
      importer.includes('/node_modules/commander/') ? { path: 'none', namespace: 'none' } : undefined,
    );
    onLoad({ filter: /.*/, namespace: 'none' }, () => ({ contents: 'export default {};' }));
  },
};

/** An ES import of a built-in module runs all its lazy getters, and those load many more modules at start-up. */
const lazyBuiltins: Plugin = {
  name: 'lazy-builtins',
  setup({ onResolve, onLoad }) {
    const atStartUp = /\/(node_modules\/commander\/|internal\/cli\/(run-cli|small-heap|process-environment)\.ts)/;
    onResolve({ filter: /^node:/ }, ({ path, importer }) =>
      atStartUp.test(importer) ? { path, namespace: 'builtin' } : undefined,
    );
    onLoad({ filter: /.*/, namespace: 'builtin' }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule('${path}');`,
    }));
  },
};

const { version } = JSON.parse(await readFile(new URL('package.json', import.meta.url), 'utf8')) as { version: string };

// Tests that need only the CLI pass --no-ui.
const { values, positionals } = parseArgs({ options: { 'no-ui': { type: 'boolean' } }, allowPositionals: true });
const [folder = 'dist'] = positionals;
/** The build goes to a temporary directory, so that a failed build leaves the previous output intact. */
const draft = `${folder}.building`;
await rm(draft, { recursive: true, force: true });
const { metafile } = await build({
  entryPoints: ['cmd/ichor/main.ts'],
  outdir: draft,
  entryNames: 'ichor',
  chunkNames: 'chunks/[name]-[hash]',
  splitting: true,
  plugins: [withoutChildProcess, lazyBuiltins],
  bundle: true,
  minify: true,
  keepNames: true,
  platform: 'node',
  target: 'node26',
  format: 'esm',
  // @peculiar/x509 is loaded lazily through named exports, which only its ES module build provides.
  mainFields: ['module', 'main'],
  // The notices file has these comments, once each.
  legalComments: 'none',
  metafile: true,
  define: { ICHOR_VERSION: JSON.stringify(version) },
  // Errors are identified by their names, and CommonJS libraries need `require` and `__dirname`.
  banner: {
    js: [
      '#!/usr/bin/env node',
      // Every chunk runs this. A Node.js too old for it must still reach the version check.
      "const require = globalThis.process.getBuiltinModule?.('node:module').createRequire(import.meta.url);",
      'const __filename = import.meta.filename;',
      'const __dirname = import.meta.dirname;',
    ].join('\n'),
  },
});
const bundled = Object.keys(metafile.inputs);
if (!values['no-ui']) {
  const { buildUi } = await import('./ui/build.ts');
  bundled.push(...(await buildUi(`${draft}/ui`)));
}
await writeFile(`${draft}/${NOTICES_FILE}`, notices(bundled));
await chmod(`${draft}/ichor.js`, 0o755);
// Chunks from an earlier build have different names and would not be overwritten.
await rm(folder, { recursive: true, force: true });
await rename(draft, folder);
