import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import type { TalosCluster } from '../talos/cluster.ts';
import { runOperator } from '../talos/operators.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import {
  call,
  clusterForApplications,
  installApplications,
  logsInToVault,
  publish,
  successesOf,
  untilServing,
} from '../talos/real-applications.ts';
import { waitFor } from '../talos/wait.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { annotateAsPrinted, runAsPrinted, untilAwaited } from './owner-restarts.ts';
import { outcomesIn } from './status-check.ts';
import { terminalIn } from './terminal.ts';

const NEEDS = { tools: RIG_TOOLS, programs: ['micromamba'], root: true, linux: true };
const EVENTUALLY = { timeout: 180_000, interval: 2_000 };
const HAND_OFF = 5;
const CHECK_FAILED = 11;
const KILLED = 137;
const ON_DELETE = ['apps/StatefulSet/rereading', 'apps/StatefulSet/vault'];

describeReal('a rotation beside Vault, Traefik and Prometheus', NEEDS, () => {
  const stack = new AsyncDisposableStack();
  const logins: boolean[] = [];
  let cluster: TalosCluster;
  let directory: OperatorDirectory;
  let ichor: ReturnType<typeof terminalIn>;
  let ownersPods: string;
  let awaited: string[];
  let firstExit: number;
  let summary: string;

  const kubectl = async (line: string) => succeeded(line, await cluster.kubectl(['-n', 'apps', ...line.split(' ')]));
  const rollouts = async (name: string) =>
    Number(await kubectl(`get deploy ${name} -o=jsonpath={.metadata.generation}`)) - 1;
  const readOwnersPods = () => kubectl('get pods vault-0 rereading-0 -o=jsonpath={..containerID}');

  const notWorking = async () => (await outcomesIn(directory.path)).filter(({ outcome }) => outcome !== 'Working');
  const unresolved = async () =>
    Object.fromEntries((await notWorking()).map(({ owner, outcome }) => [owner.split('/').at(-1), outcome]));

  /** Skips the login that may be in flight. */
  async function nextLogin(): Promise<boolean> {
    const index = logins.length + 1;
    await waitFor('a login attempt', 120_000, () => logins.length > index);
    return logins[index];
  }

  async function takeVaultStep(printed: string): Promise<void> {
    const [command] = /vault write \S+ mounts=[\w/]+/.exec(printed.replace(/\s+/g, ' ')) ?? [];
    expect(command, printed).toBeDefined();
    await kubectl(`exec vault-0 -- ${command}`);
  }

  beforeAll(async () => {
    cluster = stack.use(await clusterForApplications('apps'));
    directory = stack.use(await operatorDirectory(cluster));
    ichor = terminalIn(directory.path, stack);
    await installApplications(cluster);
    const logIn = async (client) => void logins.push(await logsInToVault(cluster, client));
    stack.use(runOperator(() => join(directory.path, 'kubeconfig'), logIn));
    await untilServing(cluster);
    await waitFor('a login to Vault', 120_000, nextLogin);
    ownersPods = await readOwnersPods();

    // This owner releases the switch without Vault's reload. `vault-restart.test.ts` takes that step.
    const first = ichor.start('cluster rotate --all --yes --follow');
    awaited = await untilAwaited(first, 1_800_000);
    for (const owner of awaited) await annotateAsPrinted(directory.path, first.output(), owner);
    // The new CA cuts Vault off, so it is never seen to reread its token, and the rotation waits for it.
    const waitsForVault = () => /to reread their tokens, unless [^.]*\/vault/.test(first.output().replace(/\s+/g, ' '));
    await waitFor('the wait for Vault', 1_800_000, () => waitsForVault() || first.child.exitCode !== null, 1_000);
    first.kill9();
    firstExit = await first.ended;
    summary = await ichor.run('cluster rotate --skip-workload apps/vault --yes --follow');
    await directory.handBack();
    await publish(cluster, 'after');
  }, 3_600_000);

  afterAll(() => stack.disposeAsync(), 300_000);

  it('holds the switch for the two workloads that it cannot restart', () => {
    expect(awaited).toEqual(ON_DELETE);
  });

  it('keeps the old service-account key for Vault until it is skipped', () => {
    expect(firstExit).toBe(KILLED);
  });

  it('leaves Traefik serving a new Ingress', async () => {
    await expect.poll(() => call(cluster, 'traefik', '/after'), EVENTUALLY).toBe('after\n');
  });

  it('leaves Prometheus discovering a new pod', async () => {
    await expect
      .poll(() => call(cluster, 'prometheus', '/api/v1/targets'), EVENTUALLY)
      .toContain('"__meta_kubernetes_pod_name":"after"');
  });

  it.each(['caching', 'rereading'] as const)('leaves the %s client with API access', async (name) => {
    const successes = () => successesOf(cluster, name);
    const soFar = await successes();
    await expect.poll(successes, EVENTUALLY).toBeGreaterThan(soFar);
  });

  it('restarts the client that caches its token a second time, and no OnDelete pod', async () => {
    expect(await rollouts('caching')).toBe(2);
    // It restarts for the key too, unless it happens to watch again in time.
    expect([1, 2]).toContain(await rollouts('traefik'));
    expect(await rollouts('prometheus'), 'its database is in an emptyDir').toBe(0);
    expect(await readOwnersPods()).toBe(ownersPods);
  });

  it('fails the check for Vault alone, until its printed step is taken', async () => {
    expect(await nextLogin()).toBe(false);
    await expect.poll(unresolved, EVENTUALLY).toEqual({ vault: 'CutOff' });
    expect(summary).toContain('apps/StatefulSet/vault');

    await takeVaultStep(await ichor.run('cluster status --check', CHECK_FAILED));

    expect(await nextLogin()).toBe(true);
    await ichor.run('cluster status --check');
  });

  it('names what a new CA cuts off under the policy system, within three minutes', {
    timeout: 1_800_000,
  }, async () => {
    const steps = await ichor.run('cluster rotate --only kubernetes --restart-policy system --yes', HAND_OFF);
    // As the step says, the kubelet must first write the bundle.
    await sleep(90_000);
    await takeVaultStep(steps);

    await ichor.run('cluster rotate --yes --follow');

    await expect.poll(unresolved, EVENTUALLY).toEqual({ traefik: 'CutOff', prometheus: 'CutOff', caching: 'CutOff' });
    await ichor.run('cluster status --check', CHECK_FAILED);
  });

  it('has kept Vault working by its step at the hand-off, while Prometheus only scrapes', async () => {
    await directory.handBack();
    await publish(cluster, 'last');

    expect(await nextLogin()).toBe(true);
    expect(await readOwnersPods()).toBe(ownersPods);
    const targets = await call(cluster, 'prometheus', '/api/v1/targets');
    expect(JSON.parse(targets).data.activeTargets).toContainEqual(
      expect.objectContaining({ scrapePool: 'apiserver', health: 'up' }),
    );
    expect(targets).not.toContain('"__meta_kubernetes_pod_name":"last"');
  });

  it('passes the check after the printed steps, and the applications work', async () => {
    for (const { command } of await notWorking()) await runAsPrinted(directory.path, command);
    expect(await rollouts('prometheus'), 'its step keeps its pod').toBe(0);

    await expect.poll(unresolved, EVENTUALLY).toEqual({});
    await ichor.run('cluster status --check');
    await expect.poll(() => call(cluster, 'traefik', '/last'), EVENTUALLY).toBe('last\n');
    await expect
      .poll(() => call(cluster, 'prometheus', '/api/v1/targets'), EVENTUALLY)
      .toContain('"__meta_kubernetes_pod_name":"last"');
  });
});
