import { globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { TARGETS } from '../../api/v1alpha1/index.ts';
import { differingTargets } from '../../pkg/bundle/index.ts';
import { aNewBundle, bundleText } from '../builders/own-bundle.ts';
import { bundleIn } from '../e2e/end-state.ts';
import { startIchor, untilAudit } from '../e2e/ichor-process.ts';
import { describeReal } from '../support/real.ts';
import { RELEASES } from '../support/released-ichor.ts';
import { output } from '../support/run.ts';
import { interruptedRotations } from './interrupted-rotations.ts';
import { aLab, CURRENT, releaseForSuite } from './released-lab.ts';
import { fieldsOf, missingFrom, sameAnswers } from './same-answers.ts';

const ROOT = join(import.meta.dirname, '..', '..');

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
  // Read from the text, so that exported types count too.
  const exported = globSync('{api,pkg}/*/index.ts', { cwd }).flatMap((file) =>
    [...readFileSync(join(cwd, file), 'utf8').matchAll(/(\w+)\s*(?:,\n|, | \})/g)]
      .filter(({ input, index }) => input.lastIndexOf('{', index) > input.lastIndexOf('}', index))
      .map(([, name]) => `${file} ${name}`),
  );
  return [...printed.split('\n'), ...exported];
}

for (const commit of RELEASES)
  describeReal(`compatibility with the release ${commit}`, { programs: ['git', 'tar'] }, () => releaseSuite(commit));

function releaseSuite(commit: (typeof RELEASES)[number]) {
  const { tree, released } = releaseForSuite(commit);

  it('keeps every command, flag, exit code, reason, npm script and export', async () => {
    const before = await interfaceOf(tree());

    expect(before).toEqual(
      expect.arrayContaining(['cluster rotate-ca -o json', 'exit handoff 5', 'pkg/pki/index.ts Secret']),
    );
    expect(missingFrom(await interfaceOf(ROOT), before)).toEqual([]);
  });

  interruptedRotations(commit, released, 'real');

  it.concurrent.each(commit === '6e3ba07f' ? [commit] : [])(
    'continues a split response to a leak from the documents of %s',
    async () => {
      await using lab = await aLab();
      const { directory } = lab;
      const [source, next] = [join(directory, '../next.yaml'), await aNewBundle()];
      writeFileSync(source, bundleText(next), { mode: 0o600 });
      const rotate = (only: string) =>
        `cluster rotate --only ${only} --compromised --to ${source} --yes --follow --settle 1s`;
      const first = await lab.ask(released(), rotate('talos'));
      expect(first.code, first.stderr).toBe(0);
      const { findings } = (await lab.ask(CURRENT, 'cluster status')).json;
      expect(findings.map(({ kind }) => kind)).toEqual(expect.arrayContaining(['Exposed', 'Unfinished']));
      const old = startIchor([...rotate('talos-token').split(' '), '--dir', directory], {
        home: directory,
        program: released(),
      });
      await untilAudit(
        directory,
        old,
        0,
        (each) => each.operation !== first.json.operation.metadata.name && each.effect?.startsWith('apply-') === true,
      );
      old.kill9();
      expect(await old.ended, old.output()).toBe(137);
      expect(readdirSync(join(directory, 'documents')).sort().join()).toMatch(
        /confirmed-nodes.*leaked-secrets.*partial-rotation.*source-/,
      );

      const { code, stderr } = await lab.ask(CURRENT, rotate('talos-token'));

      expect(code, stderr).toBe(0);
      const differing = differingTargets(await bundleIn(directory), next);
      expect(differing).toEqual(TARGETS.filter((target) => !target.startsWith('talos')));
    },
    900_000,
  );

  it.concurrent.each(commit === '6e3ba07f' ? [commit] : [])(
    'replaces a lost rotation that %s imported',
    async () => {
      await using lab = await aLab();
      const { directory } = lab;
      const rotate = 'cluster rotate --only kubernetes-aggregator --yes --follow --settle 1s';
      const old = startIchor([...rotate.split(' '), '--dir', directory], { home: directory, program: released() });
      await untilAudit(directory, old, 0, (each) => each.effect === 'apply-config' && each.phase === 'after');
      old.kill9();
      expect(await old.ended, old.output()).toBe(137);
      const imported = await lab.ask(released(), 'cluster import --dir ../new --talosconfig talosconfig');
      expect(imported.code, imported.stderr).toBe(0);
      expect(readdirSync(join(directory, '../new/documents'))).toContain('lost-rotation.yaml');
      const { findings } = (await lab.ask(CURRENT, 'cluster status --dir ../new')).json;
      expect(findings).toContainEqual(
        expect.objectContaining({ kind: 'Unfinished', targets: ['kubernetes-aggregator'] }),
      );

      const { code, stderr } = await lab.ask(CURRENT, `${rotate} --dir ../new`);

      expect(code, stderr).toBe(0);
      expect((await lab.ask(CURRENT, 'cluster status --check --dir ../new')).code).toBe(0);
    },
    900_000,
  );

  // The latest release has the commands of all. The comparisons with the earlier ones run nightly.
  if (commit === RELEASES.at(-1)) sameAnswers(commit, released);

  it.concurrent('opens a finished directory, and answers with the same exit codes, JSON fields and metrics', async () => {
    await using lab = await aLab();
    const rotate = 'cluster rotate-ca --ca talos --yes --follow --settle 1s --metrics-file ../metrics.prom';
    const metrics = () => readFileSync(join(lab.directory, '../metrics.prom'), 'utf8').match(/^# TYPE .*/gm) ?? [];
    const first = await lab.ask(released(), rotate);
    const firstMetrics = metrics();
    expect(first.code, first.stderr).toBe(0);

    for (const [line, code] of Object.entries({
      'cluster status': 0,
      'cluster rotate-ca --all --dry-run': 0,
      'operation list': 0,
      'operation get': 0,
      'operation explain': 0,
      'cluster rotate-ca --ca nothing': 2,
      'cluster rotate-ca': 3,
      'operation pause': 4,
      'cluster status --dir missing': 6,
      'operation get missing': 9,
    })) {
      const before = await lab.ask(released(), line);
      const now = await lab.ask(CURRENT, line);
      expect([before.code, now.code], `${line}: ${now.stderr}`).toEqual([code, code]);
      expect(missingFrom(fieldsOf(now.json), fieldsOf(before.json)), line).toEqual([]);
    }
    expect((await lab.ask(CURRENT, 'operation get')).json).toMatchObject(first.json.operation);

    const second = await lab.ask(CURRENT, rotate);
    expect(second.code, second.stderr).toBe(0);
    expect(missingFrom(fieldsOf(second.json), fieldsOf(first.json))).toEqual([]);
    expect(firstMetrics).not.toEqual([]);
    expect(missingFrom(metrics(), firstMetrics)).toEqual([]);
  }, 900_000);
}
