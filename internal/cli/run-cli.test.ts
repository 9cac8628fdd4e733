import assert from 'node:assert/strict';
import { describe, it } from 'vitest';
import { aFolder, runInProcess } from '../../test/builders/cli.ts';
import { COMMANDS } from './commands/index.ts';

describe('the ichor command line', () => {
  it('prints the version as text, JSON and YAML', async () => {
    const platform = `${process.platform}-${process.arch}`;

    const asText = await runInProcess(['version']);
    const asJson = await runInProcess(['version', '-o', 'json']);
    const asYaml = await runInProcess(['version', '--output', 'yaml']);

    assert.deepEqual([asText.code, asText.stdout], [0, `ichor 1.2.3 (node ${process.version}, ${platform})\n`]);
    assert.deepEqual(JSON.parse(asJson.stdout), { version: '1.2.3', node: process.version, platform });
    assert.equal(asYaml.stdout, `version: 1.2.3\nnode: ${process.version}\nplatform: ${platform}\n`);
  });

  it('exits with code 2 and reports an unknown option on standard error', async () => {
    const run = await runInProcess(['cluster', 'rotate-ca', '--forever']);

    assert.deepEqual(
      [run.code, run.stdout, run.stderr],
      [
        2,
        '',
        "error: unknown option '--forever'\nRun ichor --help to list the commands, or ichor COMMAND --help for options.\n",
      ],
    );
  });

  it('supports --version', async () => {
    const run = await runInProcess(['--version']);

    assert.deepEqual([run.code, run.stdout], [0, 'ichor 1.2.3\n']);
  });

  it.each([
    [['cluster', 'rotate-ca', '--ca', ''], '--ca'],
    [['cluster', 'status', '--dir', ''], '--dir'],
    [['cluster', 'status', ''], 'NAME'],
    [['lab', 'break', 'power-loss', ''], 'MACHINE'],
    [['lab', 'down', ''], 'DIR'],
  ])('exits with code 2 for an empty argument, as from an unset variable: %j', async (argv, what) => {
    const run = await runInProcess(argv);

    assert.deepEqual(
      [run.code, run.stderr],
      [2, `error: ${what} is empty\nSet a value or omit it. Nothing was changed.\n`],
    );
  });

  it.each([
    ['--ca', 'nonsense', '--ca', 'talos'],
    ['--ca', 'talos', '--ca', 'nonsense'],
    ['--ca', 'talos,nonsense'],
  ])('reads every value of --ca, whether comma-separated or repeated: %j', async (...options) => {
    const run = await runInProcess(['cluster', 'rotate-ca', ...options]);

    assert.equal(run.code, 2);
    assert.match(run.stderr, /"?nonsense"?/);
  });

  it.each([
    [['cluster', 'rotate-ca', '--ca', '', '--ca', 'etcd'], '--ca is empty'],
    [['cluster', 'rotate-ca', '--ca', 'etcd', '--ca', ''], '--ca is empty'],
    [['cluster', 'status', '--dir', 'here', '--dir', 'there'], '--dir is given twice'],
    [['cluster', 'status', '-o', 'json', '--output', 'yaml'], '--output is given twice'],
    [['cluster', 'rotate-ca', '--previous-bundle', 'remove', '--previous-bundle', 'archive'], 'bundle is given twice'],
  ])('rejects a repeated option instead of silently dropping a value: %j', async (argv, found) => {
    const run = await runInProcess(argv);

    assert.equal(run.code, 2);
    assert.ok(run.stderr.includes(found), run.stderr);
  });

  it('exits with code 2 if an option that takes a list is given no items', async () => {
    const run = await runInProcess(['cluster', 'rotate-ca', '--ca', ' , ']);

    assert.deepEqual([run.code, run.stderr], [2, 'error: --ca is an empty list\n']);
  });

  it('exits with code 2 for an unknown output format', async () => {
    const run = await runInProcess(['operation', 'list', '-o', 'xml']);

    assert.equal(run.code, 2);
    assert.match(run.stderr, /argument 'xml' is invalid. Allowed choices are text, json, yaml/);
  });

  it('shows the help of a subcommand', async () => {
    const run = await runInProcess(['help', 'cluster', 'rotate-ca']);

    assert.equal(run.code, 0);
    assert.match(run.stdout, /^Usage: ichor cluster rotate-ca /);
  });

  it.each([['nonsense'], ['cluster', 'nonsense']])('rejects help for an unknown command: %s %s', async (...words) => {
    const run = await runInProcess(['help', ...words.filter((word) => word !== undefined)]);

    assert.deepEqual(
      [run.code, run.stdout, run.stderr],
      [
        2,
        '',
        `error: unknown command '${words.join(' ')}'\nRun ichor --help to list the commands, or ichor COMMAND --help for options.\n`,
      ],
    );
  });

  it.each([[['exit-codes']], [['help', 'exit-codes']]])('lists every exit code: %j', async (argv) => {
    const run = await runInProcess(argv);

    assert.equal(run.code, 0);
    assert.match(run.stdout, /^ {3}0 {2}success\n {3}1 /);
    assert.match(run.stdout, /\n 130 {2}interrupted \(Ctrl-C\)/);
  });

  it('lists the exit codes as JSON', async () => {
    const run = await runInProcess(['help', 'exit-codes', '-o', 'json']);

    assert.equal(run.code, 0);
    assert.deepEqual(JSON.parse(run.stdout).exitCodes[0], {
      name: 'ok',
      code: 0,
      meaning: 'success',
    });
  });

  it('offers --output on every command that prints a result', async () => {
    const without = COMMANDS.filter(({ options }) => !options.some(({ flags }) => flags === '-o, --output <format>'));

    // The commands without --output print no result, or a signed report that has its own --format.
    assert.deepEqual(
      without.map(({ path }) => path.join(' ')),
      ['operation report', 'controller', 'lab shell', 'ui'],
    );
  });

  it('shows the help of every command without doing anything', async () => {
    for (const { path, summary } of COMMANDS) {
      const run = await runInProcess([...path, '--help']);

      assert.equal(run.code, 0);
      assert.match(run.stdout.replaceAll(/\s+/g, ' '), new RegExp(summary.replaceAll(/[()]/g, '\\$&')));
    }
  });

  it('prints the expected path and what to do if the cluster directory has no bundle', async () => {
    using folder = aFolder();

    const run = await runInProcess(['cluster', 'rotate-ca', '--yes'], { directory: folder.path });

    assert.equal(run.code, 6);
    assert.equal(
      run.stderr,
      `error: ${folder.path}/secrets.yaml: no secrets bundle found. Expected secrets.yaml, talsecret.sops.yaml or secrets.sops.yaml\nUse --dir for a cluster directory, such as ./NAME after an import, or --cluster for a TalosCluster. To create a directory, run: ichor cluster import --dir DIRECTORY\n`,
    );
  });
});
