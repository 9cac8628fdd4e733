import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../../architecture/sources.ts';
import { output } from '../../support/run.ts';
import { missingFrom } from './same-answers.ts';

/** Prints everything in a source tree that programs can depend on, one item a line. */
const PRINT_INTERFACE = `
  const { COMMANDS } = await import('./internal/cli/commands/index.ts');
  const aliased = COMMANDS.flatMap((each) => (each.alias ? { ...each, path: each.path.with(-1, each.alias) } : []));
  for (const { path, options } of [...COMMANDS, ...aliased]) {
    console.log(...path);
    for (const { flags, choices = [] } of options)
      for (const flag of flags.match(/(?<![\\w<[-])-[\\w-]+/g))
        for (const choice of ['', ...choices]) console.log(...path, flag, choice);
  }
  const { EXIT_CODES } = await import('./internal/cli/exit-codes.ts');
  for (const [name, { code }] of Object.entries(EXIT_CODES)) console.log('exit', name, code);
  const { REASONS } = await import('./api/v1alpha1/index.ts');
  for (const reason in REASONS) console.log('reason', reason);
  const { default: manifest } = await import('./package.json', { with: { type: 'json' } });
  for (const script in manifest.scripts) console.log('npm run', script);
`;

async function interfaceOf(cwd: string) {
  const printed = await output(process.execPath, ['--input-type=module', '--eval', PRINT_INTERFACE], { cwd });
  // Find the exports in the source text, because importing the modules would miss exported types.
  const exported = globSync('{api,pkg}/*/index.ts', { cwd }).flatMap((file) =>
    [...readFileSync(join(cwd, file), 'utf8').matchAll(/(\w+)\s*(?:,\n|, | \})/g)]
      .filter(({ input, index }) => input.lastIndexOf('{', index) > input.lastIndexOf('}', index))
      .map(([, name]) => `${file} ${name}`),
  );
  return [...printed.split('\n'), ...exported];
}

/** Compares this source tree with that of a release. */
export function sameInterface(tree: () => string): void {
  it('keeps every command, flag, exit code, reason, npm script and export of an older release', async () => {
    const before = await interfaceOf(tree());

    expect(before).toEqual(
      expect.arrayContaining(['cluster rotate-ca -o json', 'exit handoff 5', 'pkg/pki/index.ts Secret']),
    );
    expect(missingFrom(await interfaceOf(ROOT), before)).toEqual([]);
  });
}
