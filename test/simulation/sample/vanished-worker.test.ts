import { describe, expect, it } from 'vitest';
import { powerOff, powerOn } from '../../../internal/simulator/index.ts';
import { moveNode } from '../../../internal/simulator/topology.ts';
import { aCaCluster } from './ca-cluster.ts';
import { exited } from './cli-cluster.ts';

const ROTATE = 'cluster rotate --only talos,talos-token --yes --follow --settle 1s';

/** A rotation that was interrupted while w1 was down for its new token. */
async function inReboot() {
  const cluster = await aCaCluster(1, { talosVersion: '1.13.0', shape: 'legacy', workers: 1 });
  const { world, run } = cluster;
  const worker = world.find('w1');
  await run(ROTATE, () => {
    if (!worker.isUp) powerOff(world, worker, undefined);
    return !worker.isUp;
  });
  expect(worker.isUp).toBe(false);
  return { ...cluster, worker };
}

describe('a worker whose Node is deleted during its reboot', () => {
  it('is unverified in the summary and the report', async () => {
    const { run, worker } = await inReboot();
    worker.node = undefined;

    const summary = exited(await run(ROTATE));
    const { report } = JSON.parse(exited(await run('operation report')));

    expect(summary).toContain('w1 was left out and may still have the old secrets');
    expect(summary).not.toContain('Every old value is refused');
    expect(report.secrets[0]).toMatchObject({ target: 'talos', result: 'not verified' });
    expect(report.notVerified).toContainEqual(expect.stringContaining('apid of w1'));
  });

  it('is verified like any other if it returns', async () => {
    const { world, run, worker, read, sleep } = await inReboot();
    worker.node = undefined;
    await run(ROTATE, () => read('audit.jsonl').includes('has left the cluster'));
    powerOn(world, worker);
    await sleep(60_000);

    const summary = exited(await run(ROTATE));

    expect(summary).toContain('Every old value is refused');
    expect(summary).not.toContain('was left out');
  });

  it('is named by an abort', async () => {
    const { run, worker } = await inReboot();
    worker.node = undefined;

    const { stdout, stderr } = await run('operation abort --yes');

    expect(stdout + stderr).toMatch(/w1 (was left out|could not be checked)/);
  });
});

it('names the Node under which a rebooted worker returns, and finishes once the old one is deleted', async () => {
  const { world, run, worker, sleep } = await inReboot();
  moveNode(world, worker, { name: 'w9' });
  await sleep(60_000);
  const end = world.clock.now() + 30_000;
  await run(ROTATE, () => world.clock.now() > end);

  const { stdout } = await run('operation explain');

  expect(stdout).toMatch(/blocked.*w9 now has the address of w1.*what to do.*kubectl delete node w1/s);
  world.strayNodes.delete('w1');
  exited(await run(ROTATE));
});
