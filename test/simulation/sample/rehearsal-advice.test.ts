import { expect, it } from 'vitest';
import { powerOff } from '../../../internal/simulator/index.ts';
import { aCluster, exited, mint } from './cli-cluster.ts';
import { learningMint } from './learning-mint.ts';
import { giveWebARole } from './web-role.ts';

it('guides a rehearsal on a terminal from the hand-off to the summary', async () => {
  const { ichor, world } = await aCluster(
    1,
    { mint: learningMint(mint, () => world.clock) },
    { isTerminal: true, size: { columns: 80, rows: 24 } },
  );
  const lastScreen = (text) => text.split('\n').slice(-24).join('\n');

  const started = exited(await ichor('cluster rotate --only talos,kubernetes-aggregator --yes --settle 2s'), 'handoff');
  expect(lastScreen(started)).toMatch(
    /Before you complete the hand-off:\n {2}- Give the new credentials.*--acknowledge/s,
  );
  expect(started).toContain('Do not apply saved machine configs');
  expect(exited(await ichor('cluster status'))).toContain('is healthy. The rotation waits at the hand-off.');
  expect(exited(await ichor('cluster credentials --acknowledge'))).toContain('ichor cluster rotate --settle 2s');

  const summary = exited(await ichor('cluster rotate --settle 2s'));
  expect(lastScreen(summary)).toMatch(
    /The Talos and aggregator CAs were replaced.*--merge.*bundle-export.*etcd backup now/s,
  );
});

it('advises checking the route, and no reboot, if no node answers', async () => {
  const { ichor, world } = await aCluster(1);
  powerOff(world, world.find('cp1'), undefined);

  const { next } = JSON.parse((await ichor('cluster status -o json')).stdout);

  expect(next.description).toContain('port 50000');
  expect(next.description).not.toContain('reboot');
});

it('says once how to approve new keys while --follow waits for that', async () => {
  const { ichor, world } = await aCluster(1);
  const stop = new AbortController();
  void world.clock.sleep(180_000).then(() => stop.abort());

  const waited = await ichor('cluster rotate-key --yes --follow --await-approval', undefined, stop.signal);

  expect(exited(waited, 'detached').match(/press Ctrl-C and run: ichor cluster rotate\S* --approve/g)).toHaveLength(1);
  expect(exited(await ichor('operation abort --yes'))).not.toContain('--approve');
});

it('lists the outstanding steps and asks before it acknowledges, unless --yes is given', async () => {
  const { ichor, world } = await aCluster(1, { mint: learningMint(mint, () => world.clock) }, { answers: [false] });
  giveWebARole(world);
  exited(await ichor('cluster rotate --only kubernetes --restart-policy system --yes --settle 2s'), 'handoff');
  const isAcknowledged = async () => exited(await ichor('operation get -o json')).includes('credentials-handoff"');

  const declined = await ichor('cluster credentials --acknowledge');

  expect(exited(declined, 'declined')).toMatch(/Before you complete the hand-off.*rollout restart deployment\/web/s);
  expect(declined.questions).toEqual([expect.stringContaining('Complete the hand-off')]);
  expect(await isAcknowledged()).toBe(false);

  expect((await ichor('cluster credentials --acknowledge --yes')).questions).toEqual([]);
  expect(await isAcknowledged()).toBe(true);
});
