import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { secretsInConfig } from '../../internal/engine/leaks/held.ts';
import * as operations from '../../internal/operations/operations.ts';
import { powerOff } from '../../internal/simulator/index.ts';
import { bundleText } from '../builders/own-bundle.ts';
import { aCaCluster } from './sample/ca-cluster.ts';
import { exited, mint } from './sample/cli-cluster.ts';
import { stopAfterApplies, UNATTENDED } from './sample/lost-directory.ts';

const heldBy = (cluster) =>
  cluster.configs().flatMap((config) => secretsInConfig(config, 'a config').map(({ fingerprint }) => fingerprint));

describe('ichor cluster rotate --compromised during an ordinary rotation', () => {
  it.each([
    ['rotate-ca --ca talos,etcd', 1, 'Ichor aborts it'],
    ['rotate --only kubernetes,service-account,talos-token', 3, 'Ichor finishes it'],
  ])(
    'replaces both the old and the new secrets of the ordinary rotation ("%s", stopped after %i applies)',
    async (line, applies, said) => {
      const cluster = await aCaCluster(1, { workers: 1 });
      await stopAfterApplies(cluster, `cluster ${line}`, applies);
      const leaked = heldBy(cluster);

      const run = await cluster.run(`cluster rotate --compromised ${UNATTENDED}`);

      expect(run.code, run.stdout.slice(-2_000) + run.stderr).toBe(0);
      expect(run.stdout.replaceAll(/\s+/g, ' ')).toContain(said);
      expect(heldBy(cluster).filter((each) => leaked.includes(each))).toEqual([]);
      for (const fingerprint of leaked) expect(cluster.read('documents/leaked-secrets.yaml')).toContain(fingerprint);
      exited(await cluster.run('cluster status --check --expiry-days 0'));
    },
  );

  it.each([
    ['is a dry run', '--all --dry-run', 'ok', 'Ichor aborts it'],
    ['names an unknown node', '--all --exclude-node w9 --yes', 'refused', 'no such Node'],
    ['uses the same --to bundle as the running rotation', '--to next.yaml --only talos --yes', 'refused', 'has leaked'],
  ])('does not abort the rotation if the request %s', async (_what, flags, exit, said) => {
    const cluster = await aCaCluster(1);
    writeFileSync(
      join(cluster.path, 'next.yaml'),
      bundleText({ ...mint.bundle().bundle, talos: mint.ca('talos', 1) }),
      { mode: 0o600 },
    );
    exited(await cluster.run('cluster rotate --to next.yaml --only talos --yes --settle 1s'), 'handoff');
    const before = exited(await cluster.run('operation get -o json'));

    const run = await cluster.run(`cluster rotate --compromised ${flags}`);

    exited(run, exit);
    expect((run.stdout + run.stderr).replaceAll(/\s+/g, ' ')).toContain(said);
    expect(exited(await cluster.run('operation get -o json'))).toBe(before);
    expect(existsSync(join(cluster.path, 'documents/leaked-secrets.yaml'))).toBe(exit === 'refused');
  });

  it('records a leak that is declared in the same second as the rotation, and so under the same name', async () => {
    const naming = vi.spyOn(operations, 'operationName').mockReturnValue('rotate-20261105-120000');
    onTestFinished(() => naming.mockRestore());
    const cluster = await aCaCluster(1);
    exited(await cluster.run('cluster rotate --only talos --yes --settle 1s'), 'handoff');

    const run = await cluster.run('cluster rotate --compromised --all --exclude-node w9 --yes');

    exited(run, 'refused');
    expect(run.stdout).toContain('Recorded the leak of all nine secrets');
    for (const fingerprint of heldBy(cluster))
      expect(cluster.read('documents/leaked-secrets.yaml')).toContain(fingerprint);
  });

  it('keeps the leak of a response whose name is taken, and responds when the command is repeated', async () => {
    const naming = vi.spyOn(operations, 'operationName').mockReturnValue('rotate-20261105-120000');
    onTestFinished(() => naming.mockRestore());
    const cluster = await aCaCluster(1);
    exited(await cluster.run('cluster rotate --only talos --yes --settle 1s'), 'handoff');
    const leaked = heldBy(cluster);

    const first = await cluster.run(`cluster rotate --compromised ${UNATTENDED}`);

    expect(first.code).not.toBe(0);
    expect(first.stderr.replaceAll(/\s+/g, ' ')).toContain('already exists');
    for (const fingerprint of leaked) expect(cluster.read('documents/leaked-secrets.yaml')).toContain(fingerprint);

    naming.mockRestore();
    exited(await cluster.run(`cluster rotate --compromised ${UNATTENDED}`));

    expect(heldBy(cluster).filter((each) => leaked.includes(each))).toEqual([]);
  });

  it('can abort the ordinary rotation while a worker is off, if that worker is excluded', async () => {
    const cluster = await aCaCluster(1, { workers: 1 });
    await stopAfterApplies(cluster, 'cluster rotate --only talos,talos-token', 1);
    powerOff(cluster.world, cluster.world.find('w1'), undefined);
    const line = 'cluster rotate --only talos,talos-token --compromised';
    exited(await cluster.run(`${line} --yes`), 'refused');
    await stopAfterApplies(cluster, `${line} --exclude-node w1`, 1);

    const run = await cluster.run(`${line} ${UNATTENDED}`);

    expect(run.code, run.stdout.slice(-2_000) + run.stderr).toBe(0);
    expect(run.stdout).toContain('its new ones have leaked too');
  });

  it('changes nothing if the user declines', async () => {
    const cluster = await aCaCluster(1);
    exited(await cluster.run('cluster rotate-key --await-approval --yes'), 'handoff');
    const before = exited(await cluster.run('operation get -o json'));

    exited(await cluster.run('cluster rotate --all --compromised'), 'declined');

    expect(exited(await cluster.run('operation get -o json'))).toBe(before);
  });
});
