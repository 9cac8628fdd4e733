import { expect, it } from 'vitest';
import { aCaCluster } from '../sample/ca-cluster.ts';
import { CHECK, exited } from '../sample/cli-cluster.ts';

const RUN = '--yes --follow --settle 1s';
const WEB = 'default/Deployment/web';

function auditLine(at: number, pod?: string): string {
  const extra = { 'authentication.kubernetes.io/pod-name': [pod] };
  const user = pod ? { username: 'system:serviceaccount:default:default', extra } : { username: 'system:apiserver' };
  return `${JSON.stringify({ kind: 'Event', user, requestReceivedTimestamp: new Date(at).toISOString() })}\n`;
}

/** A cluster whose audit log shows a request of each web pod every five seconds, whenever `log.calls` says so. */
async function aLoggedCluster() {
  const cluster = await aCaCluster(1);
  const { world } = cluster;
  const start = world.clock.now() - 600_000;
  const pods = () => world.kubernetes.workloads.pods.filter(({ app }) => app === 'web');
  const log = { reads: 0, calls: (_at: number): boolean => false };
  async function* file() {
    log.reads += 1;
    for (let at = start; at <= world.clock.now(); at += 5_000)
      yield Buffer.from([undefined, ...(log.calls(at) ? pods() : [])].map((pod) => auditLine(at, pod?.name)).join(''));
  }
  function ichor(line: string, interrupted?: AbortSignal) {
    const connections = cluster.connect();
    const talos = (options) => {
      const client = connections.talos(options);
      return { ...client, logs: { ...client.logs, file } };
    };
    return cluster.ichor(line, { ...connections, talos }, interrupted);
  }
  /** When the rotation entered a stage, or Infinity. */
  function entered(stage: string): number {
    const line = cluster
      .read('audit.jsonl')
      .split('\n')
      .find((each) => each.includes(`"stage":"${stage}"`));
    return line ? Date.parse(JSON.parse(line).time) : Infinity;
  }
  return { ...cluster, ichor, log, pods, entered };
}

it.each([
  ['kubernetes', 'Issuing'],
  ['service-account', 'Dropping'],
])('fails the check while a new %s secret cuts a workload off, and then stops reading logs', async (target, stage) => {
  const { ichor, log, world, sleep, entered } = await aLoggedCluster();
  const startedAt = world.clock.now();
  log.calls = (at) => at <= startedAt + 10_000 || at <= entered(stage);
  exited(await ichor(`cluster rotate --only ${target} --restart-workloads --skip-workload default/web ${RUN}`));
  await sleep(120_000);

  const { findings, workloads, next } = JSON.parse(exited(await ichor(CHECK), 'check-failed'));
  expect(findings).toMatchObject([{ kind: 'WorkloadFailing', message: expect.stringContaining(`${WEB} is cut off`) }]);
  expect(workloads.counts).toEqual({ Down: 0, CutOff: 1, Unknown: 0, Working: 2 });
  expect(next.description).toContain('kubectl -n default rollout restart deployment/web');
  for (const line of ['config apply --yes', 'cluster rotate --all --compromised --dry-run']) exited(await ichor(line));

  log.calls = () => true;
  expect(JSON.parse(exited(await ichor(CHECK))).staleWorkloads).toBeUndefined();
  Object.assign(log, { reads: 0, calls: () => false });
  expect(exited(await ichor('cluster status'))).toContain('Workloads: 3 working.');
  expect(log.reads).toBe(0);
});

it('shares one download of the log between the clients, the survey and the outcomes', async () => {
  const { ichor, log, world } = await aLoggedCluster();
  const startedAt = world.clock.now();
  log.calls = (at) => at < startedAt - 300_000;
  async function readsOf(line: string): Promise<number> {
    log.reads = 0;
    await ichor(line);
    return log.reads;
  }
  // Only the outcome of a workload that was not restarted needs the log.
  const untilHandOff = 'cluster rotate --only kubernetes --restart-policy system --yes --settle 1s';

  // One for the plan, and one for the running operation.
  expect(await readsOf(untilHandOff)).toBe(2);
  exited(await ichor(`cluster rotate ${RUN}`));
  expect(await readsOf('cluster status')).toBe(1);
  await ichor(untilHandOff);
  expect(await readsOf('cluster status')).toBe(1);
});

/** A cluster on which every new web pod crashes until `repair` is called. Its first old pod goes before a new one starts. */
async function aFragileCluster() {
  const cluster = await aLoggedCluster();
  const { workloads } = cluster.world.kubernetes;
  const web = workloads.deployments.find(({ name }) => name === 'web');
  const { control } = workloads;
  const [first] = cluster.pods();
  workloads.control = (world) => {
    control(world);
    for (const pod of cluster.pods())
      if (pod.template || (pod === first && web.restartedAt)) pod.failedAt ??= world.clock.now();
  };
  function repair(): void {
    workloads.control = control;
    for (const pod of cluster.pods()) delete pod.failedAt;
  }
  function scaleToZero(): void {
    Object.assign(web, { replicas: 0 });
    for (const pod of cluster.pods()) workloads.delete(cluster.world, pod, { force: true });
  }
  return { ...cluster, repair, scaleToZero };
}

it('blocks a key rotation on a workload that its restart broke, and reports it as down once it is skipped', async () => {
  const { ichor, world, sleep, repair, pods } = await aFragileCluster();
  const stop = new AbortController();
  void world.clock.sleep(400_000).then(() => stop.abort());
  const rotate = `cluster rotate --only service-account --restart-workloads ${RUN}`;
  const { stdout } = await ichor(rotate, stop.signal);
  expect(stdout).toContain(`cannot finish a restart until you fix the cause: ${WEB}`);

  expect(exited(await ichor(`${rotate} --skip-workload default/web`))).toContain(
    `${WEB} is down after Ichor restarted it`,
  );
  exited(await ichor(CHECK), 'check-failed');

  repair();
  await sleep(120_000);
  exited(await ichor(CHECK));
  for (const pod of pods()) pod.failedAt = world.clock.now();
  exited(await ichor(CHECK));
});

it('completes a leak response whose restart breaks a workload, and forgets the workload at zero replicas', async () => {
  const { ichor, scaleToZero } = await aFragileCluster();

  expect(exited(await ichor(`cluster rotate --only service-account --compromised ${RUN}`))).toContain(
    'Workloads: 1 down',
  );

  scaleToZero();
  expect(JSON.parse((await ichor(CHECK)).stdout).workloads.counts).toEqual({
    Down: 0,
    CutOff: 0,
    Unknown: 0,
    Working: 2,
  });
});
