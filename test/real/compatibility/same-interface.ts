import { expect, it } from 'vitest';
import { ROOT } from '../../architecture/sources.ts';
import { output } from '../../support/run.ts';
import { missingFrom } from './same-answers.ts';

/** Prints what the manual shows of a source tree's interface, one item a line. */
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
  for (const script of ['demo', 'test', 'image']) if (script in manifest.scripts) console.log('npm run', script);
`;

async function interfaceOf(cwd: string) {
  const printed = await output(process.execPath, ['--input-type=module', '--eval', PRINT_INTERFACE], { cwd });
  return printed.split('\n');
}

/** Compares this source tree with that of a release. */
export function sameInterface(tree: () => string): void {
  it('keeps every command, flag, exit code, reason and documented npm script of an older release', async () => {
    const before = await interfaceOf(tree());

    expect(before).toEqual(expect.arrayContaining(['cluster rotate-ca -o json', 'exit handoff 5', 'npm run test']));
    expect(missingFrom(await interfaceOf(ROOT), before)).toEqual([]);
  });
}
