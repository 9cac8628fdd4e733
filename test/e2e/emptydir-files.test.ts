import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import type { TalosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import {
  call,
  clusterForApplications,
  installPrometheusStack,
  installTraefiks,
  installWriter,
  publish,
} from '../talos/real-applications.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { readAudit } from './ichor-process.ts';
import { runAsPrinted } from './owner-restarts.ts';
import { terminalIn } from './terminal.ts';

const NEEDS = { tools: RIG_TOOLS, programs: ['micromamba'], root: true, linux: true };
const EVENTUALLY = { timeout: 180_000, interval: 2_000 };
const ROTATION = { timeout: 1_500_000 };
const REFUSED = 4;

describeReal('default rotations of a single node whose pods hold data in emptyDirs', NEEDS, () => {
  const stack = new AsyncDisposableStack();
  let cluster: TalosCluster;
  let directory: OperatorDirectory;
  let ichor: ReturnType<typeof terminalIn>;

  async function objectOf(app: string) {
    const args = ['-n', 'apps', 'get', 'pods', '-l', `app.kubernetes.io/name=${app}`, '-o=json'];
    return JSON.parse(succeeded('get the pod', await cluster.kubectl(args))).items[0];
  }

  async function podOf(app: string): Promise<{ uid: string; restarts: number }> {
    const { metadata, status } = await objectOf(app);
    return { uid: metadata.uid, restarts: status.containerStatuses[0].restartCount };
  }

  async function fileOf({ uid }: { uid: string }, name: string): Promise<string> {
    const path = `/var/lib/kubelet/pods/${uid}/volumes/kubernetes.io~empty-dir/data/${name}`;
    return succeeded('read', await cluster.talosctl(['read', path]));
  }

  beforeAll(async () => {
    cluster = stack.use(await clusterForApplications('files', 0));
    directory = stack.use(await operatorDirectory(cluster));
    ichor = terminalIn(directory.path, stack);
    await installTraefiks(cluster);
  }, 1_200_000);

  afterAll(() => stack.disposeAsync(), 300_000);

  it('keeps the Traefik that has a file, and rolls the one that has none', ROTATION, async () => {
    const [kept, rolled] = [await podOf('traefik-file'), await podOf('traefik-empty')];

    await ichor.run('cluster rotate-ca --yes --follow');
    await directory.handBack();

    expect(await podOf('traefik-file')).toEqual({ uid: kept.uid, restarts: kept.restarts + 1 });
    expect((await podOf('traefik-empty')).uid).not.toBe(rolled.uid);
    await publish(cluster, 'after');
    for (const name of ['traefik-file', 'traefik-empty'] as const)
      await expect.poll(() => call(cluster, name, '/after'), EVENTUALLY).toBe('after\n');
    expect(await fileOf(kept, 'access.log')).toContain('/before');
  });

  it('keeps a file that is older than the run of an init container after a power cut', ROTATION, async () => {
    await installWriter(cluster);
    const first = await podOf('writer');
    const written = await fileOf(first, 'state');
    await cluster.machine('cp1').powerOff();
    await cluster.start();
    await expect
      .poll(async () => (await objectOf('writer')).status, EVENTUALLY)
      .toMatchObject({
        initContainerStatuses: [{ restartCount: 1, state: { terminated: { exitCode: 0 } } }],
        containerStatuses: [{ restartCount: 1, ready: true }],
      });

    await ichor.run('cluster rotate-ca --yes --follow');
    await directory.handBack();

    expect(await podOf('writer')).toEqual({ uid: first.uid, restarts: 2 });
    expect(await fileOf(first, 'state')).toBe(written);
  });

  it('asks once before its reboots erase Prometheus, and changes nothing until then', ROTATION, async () => {
    await installPrometheusStack(cluster);
    const state = async () => ({
      bundle: readFileSync(join(directory.path, 'secrets.yaml'), 'utf8'),
      files: readdirSync(directory.path),
      actions: readAudit(directory.path).length,
      boot: cluster.machine('cp1').bootId(),
      prometheus: await podOf('prometheus'),
    });
    const before = await state();

    const refusal = await ichor.run('cluster rotate --only etcd --yes --follow', REFUSED);

    expect(await state()).toEqual(before);
    expect(refusal).toContain('apps/prometheus-main-0 (emptyDir prometheus-main-db)');
    expect(refusal).toContain('default/before (nothing recreates it)');
    const commands = refusal.match(/^kubectl annotate .*$/gm);
    expect(commands).toEqual([expect.stringContaining('-n apps traefik-file-'), expect.stringContaining('-n default')]);
    expect(commands[0]).not.toContain('traefik-empty');

    for (const command of commands) await runAsPrinted(directory.path, command);
    await ichor.run('cluster rotate --only etcd --yes --follow');

    expect(cluster.machine('cp1').bootId()).not.toBe(before.boot);
  });
});
