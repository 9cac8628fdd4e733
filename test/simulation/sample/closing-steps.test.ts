import { expect, it, vi } from 'vitest';
import { resultOf } from '../../../internal/server/result.ts';
import { answer, storeConfiguration } from '../../../internal/simulator/index.ts';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { aCluster, exited, mint } from './cli-cluster.ts';
import { learningMint } from './learning-mint.ts';

it('names a Secret with a copy in the plan, and with the external JWKS in the summary of a later run', async () => {
  const { world, ichor, sleep } = await aCluster(1);
  const [plane] = world.planes();
  const config = plane.config.replace(/issuerURL: .*/, 'issuerURL: https://oidc.example.com');
  storeConfiguration(world, plane, config, { staged: false });
  await sleep(120_000);
  const body = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'user-data' }, stringData: { config } };
  answer(world, plane, { method: 'POST', path: '/api/v1/namespaces/default/secrets', query: {}, body });

  const plan = exited(await ichor('cluster rotate --only service-account --compromised --yes'), 'handoff');
  const summary = exited(await ichor('cluster rotate --approve'));

  expect(plan).toContain('does not update them: default/user-data.');
  expect(summary).toMatch(/Update these Secrets.*: default\/user-data\./);
  expect(summary).toMatch(/Publish the JWKS again for https:\/\/oidc\.example\.com.* leaked key/);
  expect(exited(await ichor('operation get -o json'))).toContain('jwks again for https://oidc.example.com');
});

it('mentions extension API servers in the status message, which is all that a user of kubectl sees', async () => {
  const { ichor } = await aCluster(1);

  const summary = exited(await ichor('cluster rotate-ca --ca kubernetes-aggregator --yes --verbose'));

  expect(summary).toContain('Restart any extension API server');
  expect(exited(await ichor('operation get -o json'))).toContain('; restart any extension API server');
});

it('does not ask for a restart of the extension API servers that the policy restarts', async () => {
  const { world, ichor } = await aCluster(1, { mint: learningMint(mint, () => world.clock) });
  const options = '--ca kubernetes,kubernetes-aggregator --restart-policy needed --settle 1s';

  const summary = exited(await ichor(`cluster rotate-ca ${options} --yes --follow --verbose`));

  expect(summary + exited(await ichor('operation get -o json'))).not.toMatch(/extension API server that read the/);
});

it('does not ask for the JWKS before it has the new key, on Talos 1.13', async () => {
  const { world, ichor, sleep } = await aCluster(1, { talosVersion: '1.13.9', shape: 'legacy' });
  const [plane] = world.planes();
  const issuer = '$1apiServer: {extraArgs: {service-account-issuer: "https://oidc.example.com"}}\n$1';
  storeConfiguration(world, plane, plane.config.replace(/(?<=^cluster:\n)( +)/m, issuer), { staged: false });
  await sleep(120_000);

  const started = exited(await ichor('cluster rotate --only service-account --compromised --yes'), 'handoff');
  const summary = exited(await ichor('cluster rotate --approve'));

  expect(started).toMatch(/Verifiers reject new tokens from Issuing.*gets the new key only in Issuing/s);
  expect(summary).toContain('Publish the JWKS again for https://oidc.example.com');
});

it.each([
  ['192.0.2.11', true],
  ['127.77.1.11', false],
])('advises --merge in the web UI unless the cluster is a lab (%s: %s)', async (address, merges) => {
  const { ichor, path, world } = await aCluster(1, { mint: learningMint(mint, () => world.clock) });
  const { operation } = JSON.parse(exited(await ichor('cluster rotate-ca --ca talos --yes --follow -o json')));
  const store = await openEmbeddedStore({ directory: path });
  vi.spyOn(store, 'endpoints').mockResolvedValue([address]);

  const { nextSteps } = await resultOf({ store, files: {}, selection: () => [] }, operation);

  expect(nextSteps.some(({ command }) => command.includes('--merge'))).toBe(merges);
});
