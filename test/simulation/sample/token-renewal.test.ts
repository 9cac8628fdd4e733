import { expect, it } from 'vitest';
import { aCluster, exited, mint } from './cli-cluster.ts';
import { learningMint } from './learning-mint.ts';

/** The nodes whose kubelets a rotation restarts for tokens. */
async function renewedBy(options: string): Promise<string[]> {
  const { world, ichor, read } = await aCluster(1, { workers: 1, mint: learningMint(mint, () => world.clock) });
  const web = () => world.kubernetes.workloads.pods.filter(({ app }) => app === 'web').map(({ uid }) => uid);
  const [pods, tooLate] = [web(), new AbortController()];
  world.clock.schedule(900_000, () => tooLate.abort());

  const command = `cluster rotate ${options} --restart-policy needed --yes --follow`;
  const output = exited(await ichor(command, undefined, tooLate.signal));

  expect(output).not.toContain('for old tokens');
  expect(web()).toEqual(pods);
  expect(read('audit.jsonl')).toContain('on 2 of 2 nodes have tokens of the new key');
  return [...new Set(read('audit.jsonl').match(/\w+(?=: restarting the kubelet to renew)/g))];
}

it("the policy Needed restarts a kubelet to renew the tokens of the owner's pods", async () => {
  expect(await renewedBy('--only service-account --skip-workload default/web')).toContain('w1');
});

it('the kubelet restart of a Kubernetes CA rotation also renews the tokens', async () => {
  expect(await renewedBy('--only service-account,kubernetes --skip-workload default/web')).not.toContain('w1');
});
