import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { EXIT_CODES } from '../../internal/cli/exit-codes.ts';
import { openBundle } from '../../pkg/bundle/index.ts';
import { type CaTarget, createCa } from '../../pkg/pki/index.ts';
import { describeReal } from '../support/real.ts';
import { output } from '../support/run.ts';
import { succeeded } from '../talos/clients.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { regenerateConfiguration } from '../talos/configuration.ts';
import { prepareParts, RIG_TOOLS } from '../talos/parts.ts';
import { waitFor } from '../talos/wait.ts';
import { createSecrets } from '../talos/workloads.ts';
import { toolPath } from '../tools/tools.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { expectHealthy } from './end-state.ts';
import { readSecrets } from './restore-steps.ts';
import { terminalIn } from './terminal.ts';

/** The time allowed for the cluster to boot and become healthy before its CA expires. */
const BOOT_MS = 180_000;

/** Returns the bundle with a CA that expires in `inMs`, and a function that waits until it has expired. */
async function expiring(text: string, target: CaTarget, inMs: number) {
  const ca = await createCa(target, { now: Date.now() - 3_600_000, validityMs: 3_600_000 + inMs });
  const bundle = (await openBundle(Buffer.from(text), { path: 'secrets.yaml' })).replace({ [target]: ca });
  return {
    text: Buffer.from(await bundle.write()).toString(),
    expired: () => sleep(ca.certificate.notAfter + 5_000 - Date.now()),
  };
}

describeReal('a cluster with an expired CA', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  const stack = new AsyncDisposableStack();
  let cluster: TalosCluster;
  let directory: OperatorDirectory;
  let terminal: ReturnType<typeof terminalIn>;
  let secrets: Record<string, unknown>;

  beforeAll(async () => {
    await prepareParts();
    const generated = await output(toolPath('talosctl'), ['gen', 'secrets', '-o', '-']);
    const { text, expired } = await expiring(generated, 'kubernetes', BOOT_MS);
    cluster = stack.use(await talosCluster({ controlPlanes: 1, workers: 0, name: 'expired10', secrets: text }));
    directory = stack.use(await operatorDirectory(cluster));
    terminal = terminalIn(directory.path, stack);
    await createSecrets(cluster, 10);
    secrets = await readSecrets(cluster);
    await expired();
  });

  afterAll(() => stack.disposeAsync());

  /** Runs the command that a refused rotation prints, and any reboot that this command asks for. */
  async function followAdvice(target: CaTarget): Promise<void> {
    const refusal = await terminal.run('cluster rotate --all --yes', EXIT_CODES.refused.code);
    expect(refusal).toContain(`the ${target} CA expired at`);
    const ichor = terminal.start(`${/Run: ichor (.*)$/m.exec(refusal)[1]} --yes`);
    const asked = () => /talosctl (reboot .*) --nodes/.exec(ichor.output())?.[1];
    await waitFor('the end, or a request', 900_000, () => ichor.child.exitCode !== null || asked() !== undefined);
    if (asked()) succeeded('talosctl reboot', await cluster.talosctl(asked().split(' ')));
    expect(await ichor.ended, ichor.output()).toBe(0);
    expect(ichor.output()).toContain('This is an outage');
    await directory.handBack();
  }

  /** The IDs of the running kube-apiserver containers. */
  async function apiServers(): Promise<string[]> {
    const { stdout } = await cluster.talosctl(['containers', '--kubernetes']);
    return stdout.match(/(?<=:kube-apiserver:)\w+(?=.*CONTAINER_RUNNING)/g) ?? [];
  }

  async function expectRecovered(): Promise<void> {
    await expectHealthy(cluster);
    expect(await readSecrets(cluster)).toEqual(secrets);
    await terminal.run('cluster status --check');
  }

  it('becomes healthy again once the expired Kubernetes CA is replaced', { timeout: 1_200_000 }, async () => {
    expect((await cluster.kubectl(['get', 'nodes'])).stderr).toContain('expired');
    const [old] = await apiServers();
    expect(old).toBeDefined();

    await followAdvice('kubernetes');

    // The old API server reloads its certificates and looks healthy until the kubelet replaces it.
    expect(await apiServers()).not.toContain(old);
    await expectRecovered();
  });

  it('gets a new etcd CA even after the expired one and a reboot have taken the cluster down', {
    timeout: 1_200_000,
  }, async () => {
    const { text, expired } = await expiring(await readFile(cluster.secretsFile, 'utf8'), 'etcd', 15_000);
    for (const file of [cluster.secretsFile, join(directory.path, 'secrets.yaml')]) await writeFile(file, text);
    const config = await regenerateConfiguration(cluster.directory);
    succeeded('talosctl apply-config', await cluster.talosctl(['apply-config', '--file', config]));
    await expired();
    // Power-cycle the node to restart etcd. Until then, open connections keep working despite the expired CA.
    const [plane] = cluster.controlPlanes;
    await plane.powerOff();
    await plane.powerOn();
    await waitFor(
      'etcd to start',
      300_000,
      async () => /STATE +Running/.test((await cluster.talosctl(['service', 'etcd'])).stdout),
      1_000,
    );
    expect((await cluster.kubectl(['get', 'nodes', '--request-timeout', '5s'])).code).not.toBe(0);

    await followAdvice('etcd');

    await expectRecovered();
  });
});
