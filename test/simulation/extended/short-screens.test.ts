import { cpSync, mkdtempDisposableSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { LOAD_BALANCER } from '../ports/kube-client.ts';
import { aCaCluster } from '../sample/ca-cluster.ts';
import { exited } from '../sample/cli-cluster.ts';
import { aTypicalCluster } from '../sample/typical-cluster.ts';

const TERMINAL = { isTerminal: true, size: { columns: 80, rows: 24 }, env: { NO_COLOR: '1' }, answers: [false] };
const VAULT = 'vault/StatefulSet/vault';
const RELOAD = 'vault write sys/plugins/reload/backend mounts=auth/kubernetes';
const UNAFFECTED = /\b(web|shop|blog)\b/;

const rowsOf = (text: string): string[] =>
  text
    .trimEnd()
    .split('\n')
    .flatMap((line) => line.match(/.{1,80}/g) ?? ['']);

function expectOnce(text: string, ...parts: string[]): void {
  for (const part of parts) expect(text.split(part).length - 1, `${part} in\n${text}`).toBe(1);
}

it.each(['system', 'needed'])("has a short plan that ends with the owner's steps under %s", async (policy) => {
  const { ichor } = await aTypicalCluster(TERMINAL);

  const plan = exited(await ichor(`cluster rotate --all --restart-policy ${policy}`), 'declined');

  expect(rowsOf(plan).length, plan).toBeLessThan(60);
  expectOnce(plan, 'Point of no return', 'kube-proxy', 'kubectl cnpg restart pg -n db', RELOAD);
  expectOnce(rowsOf(plan).slice(-23).join('\n'), 'kubectl cnpg restart pg -n db', RELOAD, 'In short: rotate all nine');
  expect(plan).not.toMatch(UNAFFECTED);
  expect(plan).not.toMatch(/audit log|\/Other\//);
});

it('prints a routine plan and its summary in one order and on one screen each', async () => {
  const line = 'cluster rotate-ca --restart-policy needed --yes --follow';
  const [onTerminal, inPipe] = await Promise.all(
    [TERMINAL, {}].map(async (terminal) => {
      const cluster = await aCaCluster(3, { workers: 1 }, terminal);
      // The path is part of every printed command, so it has an ordinary length.
      const { path, remove } = mkdtempDisposableSync('/tmp/ichor-');
      onTestFinished(() => remove());
      cpSync(cluster.path, path, { recursive: true });
      const connections = cluster.connect();
      const kube = (options) =>
        connections.kube({ ...options, server: options.server.replace('cluster.simulated', LOAD_BALANCER) });
      const text = exited(await cluster.ichor(`${line} --dir ${path}`, { ...connections, kube })).replaceAll(
        path,
        '/home/you/my-prod',
      );
      return [
        /^Cluster .*?(?=^operation )/ms.exec(text)[0],
        /^The Talos and Kubernetes CAs were replaced.*/ms.exec(text)[0],
      ];
    }),
  );

  const words = (text) => text.replaceAll(/[\da-f]{12}|\d+/g, '0').split(/\s+/);
  expect(onTerminal.map(words)).toEqual(inPipe.map(words));
  const [plan, summary] = onTerminal;
  expect(rowsOf(plan).length, plan).toBeLessThanOrEqual(24);
  expect(rowsOf(summary).length, summary).toBeLessThanOrEqual(16);
});

it.each([
  ['kubernetes', 'never', 'unaffected'],
  ['service-account', 'system', 'unaffected'],
  ['kubernetes', 'rolling', 'restart'],
  ['kubernetes', 'wait', 'yours'],
])('for %s under %s, the verdict on a workload that never uses the API is: %s', async (target, policy, verdict) => {
  const { ichor } = await aTypicalCluster({});

  const run = await ichor(`cluster rotate --only ${target} --restart-policy ${policy} --dry-run -o json`);

  // Under `rolling`, Vault's update strategy would block the rotation.
  const shop = JSON.parse(exited(run, policy === 'rolling' ? 'check-failed' : 'ok')).plan.workloads.find(
    ({ owner }) => owner === 'default/Deployment/shop',
  );
  expect([shop.verdict, 'step' in shop]).toEqual([verdict, verdict === 'yours']);
  expect(run.stdout).not.toMatch(/"brief"/);
});

it('says each thing once, on one screen, at the switch and after Vault was cut off', async () => {
  const { ichor } = await aTypicalCluster(TERMINAL);
  // Otherwise the old service-account key stays until Vault and the database have restarted.
  exited(await ichor('cluster rotate --all --skip-workload vault/vault,db/pg --yes'), 'handoff');

  const asked = exited(await ichor('cluster credentials --acknowledge'), 'declined');
  const switched = exited(await ichor('cluster credentials --acknowledge --yes'));
  const [, summary] = exited(await ichor('cluster rotate --yes')).split(/^(?=All nine secrets were replaced)/m);
  const status = exited(await ichor('cluster status --check --expiry-days 0'), 'check-failed');

  for (const screen of [asked, switched, summary]) {
    expect(rowsOf(screen).length, screen).toBeLessThan(24);
    expectOnce(screen, VAULT, RELOAD);
    expect(screen).not.toMatch(UNAFFECTED);
  }
  expectOnce(switched, 'ci/-@192.0.2.7');
  expect(switched).not.toMatch(/\.new|rotation waits|audit log/);
  expect(summary).toMatch(/credentials --merge.*vault is cut off/s);
  expectOnce(status, VAULT, RELOAD);
  expect(rowsOf(status).at(-1)).toBe('The cluster is not healthy.');
}, 600_000);
