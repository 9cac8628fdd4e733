import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { JOIN_TARGETS } from '../../../api/v1alpha1/index.ts';
import { storeConfiguration } from '../../../internal/simulator/index.ts';
import { BRISK, MEASURED } from '../../../internal/simulator/timing.ts';
import { joinSecretsOf, openBundle } from '../../../pkg/bundle/index.ts';
import { joinFingerprints } from '../../../pkg/pki/index.ts';
import { aCluster, exited, mint } from '../sample/cli-cluster.ts';

type Cluster = Awaited<ReturnType<typeof aCluster>>;

const OLD = joinFingerprints(joinSecretsOf(mint.bundle().bundle));
const OLD_TALOS = { talosVersion: '1.13.9', shape: 'legacy' };

/** Every node runs and has saved the bundle's values, and exactly these targets are new. */
async function expectReplaced({ read, world }: Cluster, targets: readonly string[]) {
  const { bundle } = await openBundle(Buffer.from(read('secrets.yaml')), { path: 'secrets.yaml' });
  const now = joinFingerprints(joinSecretsOf(bundle));
  expect(JOIN_TARGETS.filter((target) => now[target] !== OLD[target])).toEqual(targets);
  for (const { name, join, config, persistent, apid, node } of world.machines()) {
    expect([join.fingerprints, persistent === config, apid.state, node?.unschedulable], name).toEqual([
      now,
      true,
      'serving',
      false,
    ]);
  }
}

const traced = ({ world }: Cluster, pattern: RegExp) =>
  world.lines.filter(({ what }) => pattern.test(what)).map(({ what }) => what.split(' ')[0]);

describe('a rotation of talos-token before Talos 1.14', () => {
  const ROTATE = 'cluster rotate --only talos-token --yes';

  it('reboots each node only once in Accepting when combined with an etcd CA rotation', async () => {
    // With the brisk timing, the static pods may start before Ichor has seen a reason to restart the kubelet.
    const timing = { ...BRISK, podsAfterBoot: MEASURED.podsAfterBoot };
    const cluster = await aCluster(3, { workers: 1, timing, ...OLD_TALOS });
    const rotate = 'cluster rotate --only etcd,talos-token,bootstrap-token --yes';
    const plan = exited(await cluster.ichor(`${rotate} --dry-run`));
    expect(plan).toMatch(/7 to 10 reboots.*workers included.*accept all 16 configs/s);
    expect(plan).toContain('machine.token changes only with a reboot');

    // Stops at the first apply of Issuing.
    await cluster.interrupted(rotate, () => traced(cluster, /up in boot/).length === 4);

    expect(traced(cluster, /reboot begins/)).toEqual(['cp2', 'w1', 'cp3', 'cp1']);
    expect(cluster.read('audit.jsonl')).toMatch(/"reboot".*\n.*"restart-kubelet"/);
    const tokens = new Set(cluster.world.machines().map(({ join }) => join.fingerprints['talos-token']));
    expect([tokens.size, tokens.has(OLD['talos-token'])]).toEqual([1, false]);
  });

  it('reboots every node even if only one runs an older Talos', async () => {
    const cluster = await aCluster(1, { workers: 1, shape: 'legacy' });
    Object.assign(cluster.world.find('w1') ?? {}, { version: '1.13.9' });

    exited(await cluster.ichor(ROTATE));

    expect(traced(cluster, /reboot begins/)).toEqual(['cp1', 'w1']);
    await expectReplaced(cluster, ['talos-token']);
  });

  it('still replaces the token if it is aborted between staging the token and the reboot', async () => {
    const cluster = await aCluster(1, { workers: 1, ...OLD_TALOS });
    const [cp1] = cluster.world.machines();
    const rotate = 'cluster rotate --only etcd,talos-token --yes';
    await cluster.interrupted(rotate, (_node, call) => call === 'reboot');
    expect([cp1?.persistent === cp1?.config, cp1?.boot]).toEqual([false, 1]);

    exited(await cluster.ichor('operation abort --yes'));

    await expectReplaced(cluster, ['talos-token']);
  });

  it('is refused on a cluster with exactly two control planes', async () => {
    const run = await (await aCluster(2, OLD_TALOS)).ichor('cluster rotate --only talos-token,bootstrap-token --yes');

    exited(run, 'refused');
    expect(run.stderr).toMatch(/talos-token: there are 2 control planes[\s\S]*--only bootstrap-token/);
  });
});

describe('the cluster identity on a cluster with KubeSpan', () => {
  const ROTATE = `cluster rotate --only ${JOIN_TARGETS.join()} --yes`;
  const ACCEPTED = `${ROTATE} --accept-mesh-interruption`;
  const aMesh = (more = {}) => aCluster(3, { workers: 1, kubeSpan: true, ...more });

  it.each([
    [ROTATE, {}, /stops for up to 3.5 minutes\nAccept that interruption with --accept-mesh-interruption/],
    [ACCEPTED, { firewalled: ['w1'] }, /reaches w1 only through another node\nOpen TCP port 50000 of w1/],
  ])('is not rotated without consent to an outage, or with a firewalled node: %s %j', async (command, more, why) => {
    const run = await (await aMesh(more)).ichor(command);

    exited(run, 'refused');
    expect(run.stderr).toMatch(why);
    expect(run.stderr).toContain('--only talos-token,bootstrap-token');
  });

  it('is not rotated while a node cannot reach the discovery service, although its tunnels are up', async () => {
    const cluster = await aMesh();
    cluster.world.find('w1').hardware.cannotDiscover = true;

    const run = await cluster.ichor(ACCEPTED);

    exited(run, 'refused');
    expect(run.stderr).toContain('w1 cannot reach its discovery service (hello failed)');
    expect(traced(cluster, /dropped its KubeSpan peers/)).toEqual([]);
  });

  it('is not rotated if etcd uses an address that is derived from the cluster ID', async () => {
    const cluster = await aMesh();
    const prefix = createHash('sha256').update(mint.bundle().bundle.clusterId).digest().subarray(16, 24);
    [prefix[0], prefix[7]] = [0xfd, 0x02];
    const address = `[${prefix.toString('hex').match(/.{4}/g).join(':')}::1]`;
    const { etcd } = cluster.world;
    etcd.members = etcd.members.map((each) => (each.name === 'cp2' ? { ...each, address } : each));

    const run = await cluster.ichor(ACCEPTED);

    exited(run, 'refused');
    expect(run.stderr).toMatch(/cp2 uses its KubeSpan address fd\S+02::1 for etcd/);
  });

  it('is repaired on a worker that went back to the old identity and left the mesh', async () => {
    const cluster = await aCluster(1, { workers: 1, kubeSpan: true });
    const worker = cluster.world.find('w1');
    const stale = worker.config;
    exited(await cluster.ichor('cluster rotate --only cluster-identity --accept-mesh-interruption --yes'));
    storeConfiguration(cluster.world, worker, stale, { staged: false });
    await cluster.sleep(240_000);
    expect(exited(await cluster.ichor('cluster status'))).toMatch(/^w1 .*NotReady[\s\S]*ichor config apply/m);

    exited(await cluster.ichor('config apply --yes'));

    await expectReplaced(cluster, ['cluster-identity']);
  });

  it("is rotated even if a node's clock is behind", async () => {
    const cluster = await aMesh();
    cluster.world.find('w1').clockAheadMs = -25_000;

    exited(await cluster.ichor(ACCEPTED));

    expect(traced(cluster, /dropped its KubeSpan peers/)).toHaveLength(4);
    await expectReplaced(cluster, JOIN_TARGETS);
  });

  it.each([false, true])(
    'is applied in try mode on all nodes at once, then committed (hidden STATE: %s)',
    async (hidesState) => {
      const cluster = await aMesh();
      for (const machine of cluster.world.machines()) Object.assign(machine, { hardware: { hidesState }, boot: 2 });

      expect(exited(await cluster.ichor(ACCEPTED))).toContain('tested only in the simulator');

      await cluster.sleep(240_000);
      expect(traced(cluster, /dropped its KubeSpan peers/).sort()).toEqual(['cp1', 'cp2', 'cp3', 'w1']);
      await expectReplaced(cluster, JOIN_TARGETS);
    },
  );

  it.each([
    ['before one node gets the trial', 'TRY', 0, ACCEPTED],
    ['before one node is committed', 'NO_REBOOT', 0, ROTATE],
    ['before one node is committed, until that node has rolled back', 'NO_REBOOT', 240_000, ROTATE],
  ])('finishes rotating when resumed after an interruption %s', async (_name, mode, awayMs, command) => {
    const cluster = await aMesh();
    await cluster.interrupted(ACCEPTED, (node, call) => node === 'cp3' && call === mode);
    await cluster.sleep(awayMs);

    exited(await cluster.ichor(command));

    await expectReplaced(cluster, JOIN_TARGETS);
  });

  it('is not retried without consent after a trial has rolled back, and an abort keeps the old secrets', async () => {
    const cluster = await aMesh();
    await cluster.interrupted(ACCEPTED, (node, call) => node === 'cp3' && call === 'TRY');
    await cluster.sleep(400_000);

    const stop = new AbortController();
    cluster.world.clock.schedule(60_000, () => stop.abort());
    const { stdout } = await cluster.ichor(ROTATE, undefined, stop.signal);
    expect(stdout).toMatch(/trial 1 was rolled back.*--accept-mesh-interruption.*operation abort/s);
    exited(await cluster.ichor('operation abort --yes'));

    await expectReplaced(cluster, []);
  });
});
