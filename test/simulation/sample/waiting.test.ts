import { describe, expect, it } from 'vitest';
import { runCli } from '../../../internal/cli/run-cli.ts';
import { createEngine, runOperation } from '../../../internal/engine/index.ts';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { KubeError } from '../../../pkg/kube/index.ts';
import { TalosError } from '../../../pkg/talos/index.ts';
import { aCliEnvironment } from '../../builders/cli.ts';
import { aSimulatedCluster, exited } from '../../builders/simulated-cli.ts';
import { createTime } from '../journeys/time.ts';
import { mint } from './cli-cluster.ts';

const TIMEOUT_MS = 10_000;
const ROTATE = 'cluster rotate --only service-account --yes';

/** A cluster whose commands run in virtual time, in which calls can wait side by side. */
async function aCluster(controlPlanes: number) {
  const { world, path, connect } = await aSimulatedCluster(mint, controlPlanes);
  const time = createTime(world.clock);
  const clock = time.forUser();
  const addresses = world.planes().map(({ address }) => address);

  async function ichor(line: string, changed = {}) {
    const { environment, printed } = aCliEnvironment({ directory: path, connections: { ...connect(), ...changed } });
    const startedAt = clock.monotonic();
    let beforeWaiting: string | undefined;
    const code = await time.during(runCli(line.split(' '), { ...environment, clock }), () => {
      beforeWaiting ??= printed.stdout;
    });
    return { code, ...printed, beforeWaiting, timeouts: (clock.monotonic() - startedAt) / TIMEOUT_MS };
  }

  /** Runs a command whose `--timeout` passes during its first wait after the start of the operation. */
  async function timedOut(line: string) {
    const { environment, printed } = aCliEnvironment({ directory: path, connections: connect() });
    const limit = Promise.withResolvers<void>();
    function sleep(ms: number, signal?: AbortSignal): Promise<void> {
      if (ms === 7_200_000) return limit.promise;
      if (printed.stderr.includes('stage Accepting')) limit.resolve();
      return clock.sleep(ms, signal);
    }
    const argv = `${line} --timeout 2h -o json`.split(' ');
    return { code: await time.during(runCli(argv, { ...environment, clock: { ...clock, sleep } })), ...printed };
  }

  const timesOut = (error: Error) => () => clock.sleep(TIMEOUT_MS).then(() => Promise.reject(error));
  const failure = { kind: 'unreachable', outcome: 'not-done' } as const;

  /** Connections on which the Talos API of these nodes never answers. */
  const silentTalos = (silent = addresses) => ({
    talos(options) {
      const client = connect().talos(options);
      if (!silent.includes(options.node ?? options.address)) return client;
      const call = timesOut(new TalosError({ ...failure, machine: options.name, call: 'Call', detail: 'silent' }));
      const silenced = (calls) => Object.fromEntries(Object.keys(calls).map((name) => [name, call]));
      const { name, use, reconnect, close } = client;
      return { ...silenced(client), etcd: silenced(client.etcd), name, use, reconnect, close };
    },
  });
  const silentKube = () => ({
    kube: (options) => ({
      ...connect().kube(options),
      request: timesOut(new KubeError({ ...failure, server: options.server, doing: 'ask', found: 'silent' })),
    }),
  });
  return { ichor, timedOut, time, clock, connect, path, addresses, silentTalos, silentKube };
}

describe('three silent endpoints', () => {
  it.each([
    ['cluster status', 'unreachable'],
    ['cluster status --k8s-endpoint https://api.example:6443', 'unreachable'],
    ['etcd backup now', 'unreachable'],
    ['config apply --dry-run', 'refused'],
  ])('cost %s at most three timeouts in a row', async (line, exit) => {
    const { ichor, silentTalos } = await aCluster(3);

    const run = await ichor(line, silentTalos());

    exited(run, exit);
    expect(run.stdout + run.stderr).toMatch(/silent|No node answers/);
    expect(run.timeouts).toBeLessThanOrEqual(3);
  });

  it('cost a status no more if only the API servers are silent', async () => {
    const { ichor, silentKube } = await aCluster(3);

    const run = await ichor('cluster status', silentKube());

    exited(run, 'unreachable');
    expect(run.timeouts).toBeLessThanOrEqual(3);
  });

  it('cost no more during a rotation, and explain prints what is stored before it waits', async () => {
    const { ichor, timedOut, silentTalos } = await aCluster(3);
    exited(await timedOut(ROTATE), 'timeout');

    const status = await ichor('cluster status', silentTalos());
    const explained = await ichor('operation explain', silentTalos());

    expect(Math.max(status.timeouts, explained.timeouts)).toBeLessThanOrEqual(3);
    expect(explained.beforeWaiting).toMatch(/runner +none.*TIME +STAGE +REASON/s);
    expect(exited(explained)).toContain('what to do');
  });
});

it('reads the status through the third endpoint if two are silent', async () => {
  const { ichor, silentTalos, addresses } = await aCluster(3);

  const run = await ichor('cluster status -o json', silentTalos(addresses.slice(0, 2)));

  expect(JSON.parse(exited(run)).machines.map(({ problem }) => problem === null)).toEqual([false, false, true]);
  expect(run.timeouts).toBeLessThan(4);
});

describe('--timeout', () => {
  it('stops a rotation, says where it stands, and frees the lock for the same command', async () => {
    const { timedOut } = await aCluster(1);

    const first = await timedOut(ROTATE);

    expect(JSON.parse(exited(first, 'timeout')).end).toBe('detached');
    expect(first.stderr).toMatch(
      /^error: timed out after 2h in stage Accepting: .+\n.*run the same command to resume/m,
    );
    expect(first.stderr).toMatch(/stage Pending, about [1-9].*stage Accepting, about [1-9]/s);
    expect((await timedOut(ROTATE)).stderr).toContain('Resuming operation');
  });

  it.each(['0s', '10', 'soon'])('refuses %s', async (value) => {
    const { ichor } = await aCluster(1);

    expect(await ichor(`${ROTATE} --timeout ${value}`)).toMatchObject({ code: 2, stdout: '' });
  });
});

it("does not spend a call's time on a slow renewal of the Lease", async () => {
  const { timedOut, time, clock, connect, path } = await aCluster(1);
  const { name } = JSON.parse((await timedOut(ROTATE)).stdout).operation.metadata;
  const store = await openEmbeddedStore({ directory: path, clock });
  await store.acquireLock({ purpose: 'testing' });
  let renewal: Promise<void> | undefined;
  async function beforeEffect(_observation, effect: string): Promise<void> {
    if (effect.startsWith('apply')) renewal ??= clock.sleep(40_000);
    await renewal;
  }
  const engine = createEngine({ ports: { store, clock, connections: connect(), beforeEffect } });

  await time.during(runOperation({ engine, clock, name, onLook: () => renewal !== undefined }));
  engine.close();
  await store.releaseLock();

  expect((await store.readAudit()).entries.at(-1)).toMatchObject({
    effect: expect.stringMatching(/^apply/),
    outcome: 'ok',
  });
});
