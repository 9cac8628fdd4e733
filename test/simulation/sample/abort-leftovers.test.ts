import { describe, expect, it } from 'vitest';
import { aCaCluster } from './ca-cluster.ts';
import { CHECK, exited, mint } from './cli-cluster.ts';

const FIELDS = { kubernetes: 'client', 'kubernetes-aggregator': 'requestheader' } as const;

/** A cluster whose rotation of one CA was stopped as soon as an API server had published the new CA. */
async function stoppedInAccepting(target: keyof typeof FIELDS) {
  const cluster = await aCaCluster(1);
  const { certificate } = mint.ca(target, 1);
  const published = () => cluster.world.kubernetes.authentication?.[FIELDS[target]] ?? [];
  const isTrusted = () => published().some(({ fingerprint }) => fingerprint === certificate.fingerprint);
  await cluster.run(`cluster rotate --only ${target} --yes --settle 1s`, isTrusted);
  expect(isTrusted()).toBe(true);
  return { ...cluster, certificate, published, isTrusted };
}

describe('an abort in Accepting', () => {
  it.each(['kubernetes', 'kubernetes-aggregator'] as const)(
    'leaves nothing that trusts the new %s CA',
    async (target) => {
      const { run, sleep, published, isTrusted } = await stoppedInAccepting(target);

      const { stdout, stderr } = await run('operation abort --yes');
      await sleep(120_000);

      expect(stdout + stderr).not.toContain('may still trust');
      expect([published().length, isTrusted()]).toEqual([1, false]);
      exited(await run(CHECK));
    },
  );

  it('that left the new Kubernetes CA trusted, as older Ichor releases did, is cleaned up by ichor config apply', async () => {
    const { run, world, certificate, published, isTrusted } = await stoppedInAccepting('kubernetes');
    await run('operation abort --yes');
    world.kubernetes.authentication.client = [...published(), certificate];

    const output = exited(await run('config apply --yes'));

    expect(isTrusted()).toBe(false);
    expect(output).not.toContain('restored');
  });
});
