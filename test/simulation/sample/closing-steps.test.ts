import { expect, it } from 'vitest';
import { answer, storeConfiguration } from '../../../internal/simulator/index.ts';
import { aCluster, exited } from './cli-cluster.ts';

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
});
