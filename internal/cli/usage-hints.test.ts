import { expect, it } from 'vitest';
import { aCliEnvironment, runInProcess } from '../../test/builders/cli.ts';
import { checkClusterName } from '../operations/cluster-name.ts';
import { clusterRotate } from './commands/cluster-rotate.ts';
import { runCli } from './run-cli.ts';

it.each([
  ['rotate --all', 'ichor cluster rotate\n'],
  ['cluster export', 'ichor cluster bundle-export\n'],
  ['etcd backup --dir prod', 'ichor etcd backup now\n'],
  ['cluster status --talosconfig=config', 'ichor cluster import --talosconfig FILE'],
  ['cluster bundle-export -o copy.yaml', 'use --to copy.yaml'],
  ['operation resume --follow', 'its rotate command again'],
  ['operation continue --follow', 'its rotate command again'],
  ['cluster rotate-ca --only etcd', 'selects its secrets with --ca.'],
  ['cluster rotate-key --only=service-account', 'selects its secrets with --key.'],
  ['cluster rotate --ca etcd', 'selects its secrets with --only.'],
  ['cluster abort', 'ichor operation abort\n'],
  ['cluster rotate --only talos kubernetes etcd', '--only talos,kubernetes,etcd'],
  ['cluster rotate-ca prod --ca=talos, etcd', '--ca talos,etcd'],
])('suggests what `ichor %s` may have meant', async (line, hint) => {
  expect(await runInProcess(line.split(' '))).toMatchObject({ code: 2, stderr: expect.stringContaining(hint) });
});

it.each([
  ['prod', 4, /--only talos,kubernetes/],
  ['kubernetes', 0, /^$/],
])('never advises dropping the second of two targets, on a cluster named %s', async (name, code, stderr) => {
  const { environment, printed } = aCliEnvironment();
  async function run({ argument }) {
    checkClusterName(argument, [{ name, by: 'cp1' }]);
    return 'ok';
  }

  expect(
    await runCli('cluster rotate --only talos kubernetes'.split(' '), environment, [{ ...clusterRotate, run }]),
  ).toBe(code);
  expect(printed.stderr).toMatch(stderr);
  expect(printed.stderr).not.toContain('omit NAME');
});

it('suggests commas for a quoted list with spaces', async () => {
  const { stderr } = await runInProcess(['cluster', 'rotate-ca', '--ca', 'talos kubernetes']);

  expect(stderr).toContain('--ca talos,kubernetes');
});

it('never suggests rotating to a file that was meant for the output', async () => {
  expect((await runInProcess(['cluster', 'rotate', '-o', 'plan.json'])).stderr).not.toContain('--to');
});

it('says how to give an import its talosconfig', async () => {
  const { stderr } = await runInProcess(['cluster', 'import', '--dir', 'absent']);

  expect(stderr).toMatch(/does not exist\n.*--talosconfig FILE/);
});
