import { describe, expect, it } from 'vitest';
import { aTroubledCluster } from './sample/troubled-cluster.ts';

const ALL = 'cluster rotate --all --compromised';

describe.each(['Accepting', 'AwaitingCredentials', 'Issuing', 'Rewriting', 'Dropping', 'Finalizing'])(
  'a control plane that is lost in %s of a rotation of all nine secrets',
  (stage) => {
    it('can be retired, and the rotation finishes on the other two', async () => {
      const cluster = await aTroubledCluster(3, 1);
      await cluster.loseIn(stage, 'cp2', ALL);

      await cluster.ok('operation retire-node --node cp2 --yes');
      await cluster.finish(ALL);

      await cluster.expectRotated(['cp1', 'cp3', 'w1']);
    });

    it.each(['cp2', 'cp4'])('can be replaced by a new node named %s', async (name) => {
      const cluster = await aTroubledCluster(3, 1);
      const lost = await cluster.loseIn(stage, 'cp2', ALL);

      await cluster.ok('operation retire-node --node cp2 --replace --yes');
      expect(await cluster.blocked(ALL)).toContain('operation join-config');
      await cluster.replace(lost, name);
      // Retiring a node withdraws its approval, so the replacement needs a new one even if it has the same name.
      await cluster.finish(`${ALL} --approve-node ${name}`);

      await cluster.expectRotated(['cp1', 'cp3', name, 'w1']);
    });
  },
);

it.each([
  'cluster rotate-ca --ca etcd,kubernetes',
  'cluster rotate-key --all --restart-workloads --old-tokens invalidate',
  'cluster rotate --only talos-token,bootstrap-token,cluster-identity',
])('a rotation finishes if a lost control plane is replaced without being retired: ichor %s', async (command) => {
  const cluster = await aTroubledCluster(3, 1);
  const lost = await cluster.loseIn('Accepting', 'cp3', command);

  await cluster.replace(lost, 'cp3');
  await cluster.finish(command);

  await cluster.expectRotated(['cp1', 'cp2', 'cp3', 'w1']);
});

it('an operation can be aborted after a lost control plane is retired', async () => {
  const cluster = await aTroubledCluster(3, 1);
  await cluster.loseIn('Accepting', 'cp1', ALL);

  await cluster.ok('operation retire-node --node cp1 --replace --yes');
  await cluster.ok('operation abort --yes');

  expect(cluster.world.etcd.members.map(({ name }) => name)).toEqual(['cp2', 'cp3']);
  expect(await cluster.ok('cluster status')).toContain('no operation is in progress');
});

it('a rotation finishes on four control planes after the fifth is lost', async () => {
  const cluster = await aTroubledCluster(5, 0);
  const command = 'cluster rotate-ca --ca etcd';
  await cluster.loseIn('Issuing', 'cp5', command);

  expect(await cluster.ok('operation retire-node --node cp5 --yes')).not.toContain('interrupts');
  await cluster.finish(command);

  await cluster.expectRotated(['cp1', 'cp2', 'cp3', 'cp4']);
});
