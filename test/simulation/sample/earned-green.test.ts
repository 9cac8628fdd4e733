import { describe, expect, it } from 'vitest';
import { aCaCluster } from './ca-cluster.ts';

// The modules below load the engine, so they come after the mocks of ca-cluster.ts.

import { readIdleOperations } from '../../../internal/operations/status/idle-operations.ts';
import { powerOff } from '../../../internal/simulator/index.ts';
import { aCluster, CHECK, exited } from './cli-cluster.ts';
import { aManagedCluster } from './managed-cluster.ts';

const noticesIn = (text: string) => text.split('\n').filter((line) => /^(Warning|EXPOSED|Drift|drift:$)/.test(line));

describe('ichor cluster status on a cluster directory', () => {
  it('fails --check if a rotation was interrupted, and names the command that resumes it', async () => {
    const { ichor, interrupted } = await aCluster(1);
    await interrupted('cluster rotate --only etcd-encryption --yes --settle 1s', () => true);

    const { findings, next } = JSON.parse(exited(await ichor(CHECK), 'check-failed'));
    expect(findings).toMatchObject([{ kind: 'Unfinished', message: expect.stringContaining('no process') }]);
    exited(await ichor(`${next.args.join(' ')} --yes --settle 1s`));
    exited(await ichor(CHECK));
  });

  it('gives one notice for a node that is off, and the connection error only with --verbose', async () => {
    const { world, ichor } = await aCluster(1, { workers: 1 });
    powerOff(world, world.machines().at(-1));
    const [{ detail }] = JSON.parse(exited(await ichor(CHECK), 'check-failed')).findings;
    const text = exited(await ichor('cluster status'));

    expect(noticesIn(text)).toEqual(['Warning: w1 could not be checked: its Talos API does not answer']);
    expect(text).not.toContain(detail);
    expect(exited(await ichor('cluster status --verbose'))).toContain(detail);
  });

  it.each(['talos', 'talos-token'])('gives one notice if the bundle predates a %s rotation', async (target) => {
    const cluster = await aCaCluster(1);
    const copy = cluster.copy();
    exited(await cluster.run(`cluster rotate --only ${target} --yes --follow --settle 1s`));
    const { stdout } = await cluster.run(`cluster status --dir ${copy}`);

    expect(noticesIn(stdout)).toEqual([expect.stringContaining('bundle')]);
    expect(stdout).not.toMatch(/untrusted|unreachable:/);
  });
});

describe('the status of a TalosCluster', () => {
  async function reported({ management }) {
    await management.wait(10_000);
    const { status } = await management.store.readCluster();
    const healthy = status.conditions.find(({ type }) => type === 'Healthy').status;
    return {
      healthy,
      kinds: status.findings.filter(({ operation }) => operation).map(({ kind }) => kind),
      next: status.next?.description,
    };
  }

  it('reports Exposed for a refused leak response, until a second leak response has completed', async () => {
    const cluster = await aManagedCluster();
    const response = { targets: ['talos-token'], compromised: true };
    await cluster.rotate('typo', { ...response, to: { secretRef: { name: 'mistyped' } } });
    await cluster.until('typo', 'SourceRefused');
    expect(await reported(cluster)).toEqual({
      healthy: 'False',
      kinds: ['Exposed'],
      next: expect.stringContaining('The leak response typo cannot use its bundle'),
    });

    await cluster.rotate('leak', response);
    await cluster.until('leak', 'Completed');
    await cluster.until('typo', 'Superseded');
    expect((await reported(cluster)).kinds).toEqual([]);

    await cluster.operations.delete('leak');
    await cluster.management.wait(10_000);
    await cluster.rotate('leak', response);
    await cluster.until('leak', 'NameReused');
    expect(await reported(cluster)).toMatchObject({ healthy: 'False', kinds: ['Exposed'] });
  });

  it('reports an operation at the hand-off as Unfinished only if the controller has stopped', async () => {
    const cluster = await aManagedCluster();
    const { store, wait } = cluster.management;
    await cluster.rotate('planned', { targets: ['talos'] });
    await cluster.until('planned', 'AwaitingCredentials');
    await wait(200_000);
    expect(await reported(cluster)).toMatchObject({ healthy: 'Unknown', kinds: [] });

    const operation = await store.readOperation('planned');
    const later = { now: () => Date.parse(operation.metadata.creationTimestamp) + 3_600_000 };
    const view = { session: { anyKube: async () => undefined } };
    const { findings, step } = await readIdleOperations({ store, view, clock: later }, operation, []);
    expect(findings).toMatchObject([{ kind: 'Unfinished', operation: 'planned' }]);
    expect(step.description).toContain('controller');
  });
});
