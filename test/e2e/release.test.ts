import { cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { ROOT } from '../architecture/sources.ts';
import { folderOf } from '../support/folder.ts';
import { describeReal } from '../support/real.ts';
import { output } from '../support/run.ts';
import { acceptsTcp } from '../support/tcp.ts';
import { succeeded } from '../talos/clients.ts';
import { talosCluster } from '../talos/cluster.ts';
import { KUBE_PROXY_PATCH, masqueradePods } from '../talos/kube-proxy.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { expectHealthy, expectOldRefused, takeBefore } from './end-state.ts';

const NAME = `ichor-${manifest.version}`;

describeReal('the release artefacts', { tools: RIG_TOOLS, programs: ['helm'], root: true, linux: true }, () => {
  const stack = new AsyncDisposableStack();
  let work: string;
  let release: string;

  const build = (out) =>
    output('npm', ['run', 'release', '--', '--image', 'example.com/you/ichor', '--out', out], { cwd: ROOT });
  const unpack = async (file, into) => {
    await mkdir(into, { recursive: true });
    await output('tar', ['--extract', '--file', join(release, file), '--directory', into]);
  };
  /** Runs `ichor` from the release archive, with no program on the PATH. */
  const ichor = (line) =>
    output(join(work, NAME, 'bin/ichor'), line.split(' '), { cwd: work, env: { PATH: '/nonexistent', HOME: work } });

  /** Lays the amd64 image out as the test registry stores it. */
  async function registryWithImage() {
    const [layout, store] = [join(work, 'image'), join(work, 'registry')];
    await unpack(`${NAME}-image.tar`, layout);
    await cp(join(layout, 'blobs/sha256'), join(store, 'blobs'), { recursive: true });
    const [tag] = JSON.parse(await readFile(join(layout, 'index.json'), 'utf8')).manifests;
    const { manifests } = JSON.parse(await readFile(join(store, 'blobs', tag.digest.split(':')[1]), 'utf8'));
    await mkdir(join(store, 'repositories/you'), { recursive: true });
    const { digest } = manifests.find(({ platform }) => platform.architecture === 'amd64');
    await writeFile(join(store, 'repositories/you/ichor'), digest);
    return store;
  }

  /** Applies the leak guide's patch, which admits this host from its usual address only. */
  async function applyLeakFirewall(cluster) {
    const host = cluster.machines[0].address;
    const network = host.replace(/\d+$/, '');
    const example = await readFile(join(ROOT, 'docs/examples/leak-firewall.yaml'), 'utf8');
    const patch = join(work, 'leak-firewall.yaml');
    await writeFile(patch, example.replace('192.0.2.0/24', `${network}8/29`).replace('198.51.100.7', `${network}1`));
    await output('ip', ['addr', 'add', `${network}200/24`, 'dev', `ichor${network.split('.')[2]}`]);
    const strangerConnects = (port) => acceptsTcp({ host, port, localAddress: `${network}200` });
    const ports = [2379, 2380, 2383, 6443, 10_250, 50_000, 50_001];
    expect(await Promise.all(ports.map(strangerConnects))).not.toContain(false);

    const node = cluster.machines.map(({ address }) => address).join();
    succeeded('patch', await cluster.talosctl(['patch', 'machineconfig', '--patch', `@${patch}`], { node }));

    await expect.poll(() => Promise.all(ports.map(strangerConnects)), { timeout: 30_000 }).not.toContain(true);
  }

  beforeAll(async () => {
    work = stack.use(await folderOf({})).path;
    release = join(work, 'release');
    await build(release);
    await output('sha256sum', ['--check', 'SHA256SUMS'], { cwd: release });
    await unpack(`${NAME}-linux-amd64.tar.gz`, work);
  });

  afterAll(() => stack.disposeAsync());

  it('are the same in a second build', async () => {
    await build(join(work, 'again'));

    const sums = (folder) => readFile(join(work, folder, 'SHA256SUMS'), 'utf8');
    expect(await sums('again')).toBe(await sums('release'));
  });

  it.each(['', '-linux-amd64', '-linux-arm64', '-darwin-amd64', '-darwin-arm64'])(
    'carry the licence notices in the archive ichor-VERSION%s',
    async (platform) => {
      const file = join(release, `${NAME}${platform}${platform === '' ? '.tgz' : '.tar.gz'}`);

      expect(await output('tar', ['--list', '--file', file])).toContain('/dist/THIRD-PARTY-NOTICES.txt\n');
    },
  );

  it('rotate a lab without Node.js on the host', async () => {
    await ichor('lab up lab --control-planes 1 --workers 1 --boot-seconds 0.5');
    await using _lab = { [Symbol.asyncDispose]: () => ichor('lab down lab') };

    const result = JSON.parse(await ichor('cluster rotate --all --dir lab --yes --follow --settle 1s -o json'));

    expect(result.operation.status.phase).toBe('Completed');
  });

  it('run the controller on Talos, where it completes a rotation behind the firewall from the leak guide', async () => {
    const options = {
      name: 'release',
      images: [await registryWithImage()],
      patches: { controlPlane: [KUBE_PROXY_PATCH] },
    };
    await using cluster = await talosCluster({ controlPlanes: 1, workers: 1, ...options });
    await using directory = await operatorDirectory(cluster);
    await masqueradePods(cluster);
    await applyLeakFirewall(cluster);
    const before = await takeBefore(cluster);
    const where = `--kubeconfig ${cluster.kubeconfigFile} -n ichor-system`;
    const chart = join(release, `ichor-chart-${manifest.version}.tgz`);

    await output('helm', `install ichor ${chart} ${where} --create-namespace --wait`.split(' '));
    await ichor(`cluster register release --dir ${directory.path} ${where} --yes`);
    const managed = `release ${where} --credentials-dir ${directory.path}`;
    const rotate = `cluster rotate ${managed} --only talos,talos-token,etcd-encryption --yes`;
    // In its own cluster, the controller uses the new encryption key only once an export holds it.
    await expect(ichor(rotate)).rejects.toThrow('exit code 5');
    await ichor(`cluster bundle-export ${managed} --to hand-off.yaml`);
    await ichor(`${rotate} --follow`);
    await ichor(`cluster bundle-export ${managed} --to new.yaml`);

    await directory.handBack();
    await cp(join(work, 'new.yaml'), cluster.secretsFile);
    await expectHealthy(cluster);
    await expectOldRefused(cluster, before, ['talos']);
  }, 1_200_000);
});
