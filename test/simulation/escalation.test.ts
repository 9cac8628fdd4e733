import { describe, expect, it } from 'vitest';
import { secretsInConfig } from '../../internal/engine/leaks/held.ts';
import { aCaCluster } from './sample/ca-cluster.ts';
import { exited } from './sample/cli-cluster.ts';
import { stopAfterApplies, UNATTENDED } from './sample/lost-directory.ts';

const heldBy = (cluster) =>
  cluster.configs().flatMap((config) => secretsInConfig(config, 'a config').map(({ fingerprint }) => fingerprint));

describe('--compromised during an ordinary rotation', () => {
  it.each([
    ['rotate-ca --ca talos,etcd', 1, 'Ichor aborts it'],
    ['rotate --only kubernetes,service-account,talos-token', 3, 'Ichor finishes it'],
  ])('ends %s after %i applies, and replaces its old and its new secrets', async (line, applies, said) => {
    const cluster = await aCaCluster(1, { workers: 1 });
    await stopAfterApplies(cluster, `cluster ${line}`, applies);
    const leaked = heldBy(cluster);

    const run = await cluster.run(`cluster rotate --compromised ${UNATTENDED}`);

    expect(run.code, run.stdout.slice(-2_000) + run.stderr).toBe(0);
    expect(run.stdout).toContain(said);
    expect(heldBy(cluster).filter((each) => leaked.includes(each))).toEqual([]);
    for (const fingerprint of leaked) expect(cluster.read('documents/leaked-secrets.yaml')).toContain(fingerprint);
    exited(await cluster.run('cluster status --check --expiry-days 0'));
  });

  it('changes nothing if the user declines', async () => {
    const cluster = await aCaCluster(1);
    exited(await cluster.run('cluster rotate-key --await-approval --yes'), 'handoff');
    const before = exited(await cluster.run('operation get -o json'));

    exited(await cluster.run('cluster rotate --all --compromised'), 'declined');

    expect(exited(await cluster.run('operation get -o json'))).toBe(before);
  });
});
