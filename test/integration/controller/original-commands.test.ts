import { aCaCluster } from '../../simulation/sample/ca-cluster.ts';

// The import above must precede the engine's.

import { existsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { conditionOf, eventually } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, startManagementCluster } from '../../real/controller/management.ts';
import { aUser } from '../../real/controller/user.ts';
import { sayOnStderr } from '../../support/clock-lines.ts';
import { parseCommand } from '../../support/parse-command.ts';
import { describeReal } from '../../support/real.ts';

const AT_HAND_OFF = 5;

/**
 * Runs the command lines of the original design. `run` adds only `-o json`,
 * gives the answers, checks the exit code and returns the result.
 */
async function followDesign(run, beforeExport = async () => undefined): Promise<void> {
  const ichor = (line: string, ...rest) => {
    sayOnStderr(`ichor ${line}`);
    return run(line, ...rest);
  };
  const rotated = async (line: string) => (await ichor(line)).certificates.map(({ name }) => name);
  await parseCommand(['cluster', 'rotate-ca', '--help']);
  expect(existsSync((await ichor('etcd backup now NAME')).path)).toBe(true);
  expect(await rotated('cluster rotate-ca NAME --ca etcd --yes --follow')).toEqual(['etcd']);
  expect(await rotated('cluster rotate-ca NAME --ca kubernetes-aggregator --yes --follow')).toEqual([
    'kubernetes-aggregator',
  ]);

  await ichor('cluster rotate-ca NAME --ca talos,kubernetes,etcd,kubernetes-aggregator --yes', AT_HAND_OFF);
  expect(await ichor('operation delete', 0, [true])).toMatchObject({ deleted: true });
  await ichor('config apply', 0, [true]);

  await ichor('cluster rotate-ca NAME --yes', AT_HAND_OFF);
  await ichor('cluster credentials --acknowledge');
  expect(await rotated('cluster rotate-ca NAME')).toEqual(['talos', 'kubernetes']);

  const { certificates } = await ichor('cluster rotate-ca NAME --all --yes --follow');
  await beforeExport();
  const exported = await ichor('cluster bundle-export NAME');
  expect(exported.certificates).toMatchObject(certificates.map((each) => ({ name: each.name, fingerprint: each.new })));
  expect(statSync(exported.path).mode & 0o777).toBe(0o600);
}

it("the original design's commands work in a cluster directory", async () => {
  const terminal = {};
  const cluster = await aCaCluster(1, {}, terminal);
  const name = /clusterName: (\S+)/.exec(cluster.world.planes()[0].config)[1];
  // Name the context after the cluster, as talosctl does.
  writeFileSync(join(cluster.path, 'talosconfig'), cluster.read('talosconfig').replaceAll(/ home\b/g, ` ${name}`));

  await followDesign(async (line, exitCode = 0, answers = undefined) => {
    terminal.answers = answers;
    const { code, stdout, stderr } = await cluster.run(`${line.replace('NAME', name)} -o json`);
    expect(code, `${line}\n${stderr}`).toBe(exitCode);
    return JSON.parse(stdout);
  });
});

describeReal("the original design's commands", { tools: MANAGEMENT_TOOLS }, () => {
  it('reach the controller from a directory that was registered', async () => {
    await using server = await startManagementCluster();
    await using user = await aUser(server);
    await using _controller = await user.startController();
    await user.ichor('cluster register prod --dir nodes -n $NS --yes');
    const directory = join(user.home, 'nodes');
    const backupIsStale = (status: string) =>
      eventually(async () =>
        expect(conditionOf(await user.store.readCluster(), 'BundleBackupStale')?.status).toBe(status),
      );

    await followDesign(
      async (line, exitCode, answers) =>
        (await user.ichor(line.replace('NAME', 'prod'), exitCode, { directory, answers })).json,
      () => backupIsStale('True'),
    );

    await backupIsStale('False');
  }, 3_600_000);
});
