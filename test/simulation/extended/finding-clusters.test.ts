import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runCli } from '../../../internal/cli/run-cli.ts';
import { createManagementApi } from '../../../internal/lab/management/api.ts';
import { serveManagement } from '../../../internal/lab/management/server.ts';
import { writeRegistration } from '../../../internal/operations/registration.ts';
import { failure } from '../../../internal/simulator/kube/index.ts';
import { powerOff } from '../../../internal/simulator/transitions.ts';
import { aCliEnvironment } from '../../builders/cli.ts';
import { createManualClock } from '../../builders/manual-clock.ts';
import { aTalosconfig } from '../../builders/talosconfig.ts';
import { CLUSTER } from '../journeys/controller/management.ts';
import { aCaCluster, anEmptyFolder } from '../sample/ca-cluster.ts';
import { exited } from '../sample/cli-cluster.ts';
import { aManagedCluster } from '../sample/managed-cluster.ts';

const { name, namespace } = CLUSTER;
const WAITING = {
  clusterRef: { name },
  type: 'key-rotation',
  keyRotation: { targets: ['service-account'], awaitApproval: true },
};

describe('with the controller', () => {
  it("the operation commands take a cluster's name or its registered directory, but prefer an operation", async () => {
    const { run, ichor, operations, until, home, management } = await aManagedCluster();
    await operations.create('first', { spec: WAITING });
    await until('first', 'WaitingApproval');
    const { uid } = (await management.store.readCluster()).metadata;
    mkdirSync(join(home, 'folder'));
    await writeRegistration(join(home, 'folder'), { ...CLUSTER, context: 'management', uid });

    for (const verb of ['list', 'explain --stored', 'pause', 'resume'])
      for (const selection of [`${name} -n ${namespace}`, 'folder', './folder'])
        expect(exited(await run(`operation ${verb} ${selection}`))).toContain('first');
    exited(await ichor('operation pause folder'), 'not-found');

    await operations.create(name, { spec: WAITING });
    expect(exited(await ichor(`operation abort ${name} --yes`))).toContain(
      `${name} was aborted before it had changed anything`,
    );
    expect(exited(await ichor(`operation abort ${name} --yes`))).toContain('first was aborted');
  });

  it('an unknown cluster gets the names of those that exist', async () => {
    const { run } = await aManagedCluster();

    for (const line of ['cluster status typo', 'operation pause typo', 'operation list --cluster typo']) {
      const result = await run(`${line} -n ${namespace}`);
      exited(result, 'not-found');
      expect(result.stderr).toContain(`Existing TalosClusters: ${name}.`);
    }
    expect((await run('cluster status')).stderr).toContain(`Existing TalosClusters: ${name} (-n ${namespace}).`);
  });

  it.each([
    ['ClusterNotFound', { clusterRef: { name: 'typo' } }],
    ['InvalidSpec', { evacuationHook: '/not/allowed' }],
  ])('the advised abort deletes an operation that is refused with %s: %j', async (reason, mistake) => {
    const { run, operations, until } = await aManagedCluster();
    await operations.create('wrong', { spec: { clusterRef: { name }, type: 'ca-rotation', ...mistake } });
    const [, abort] = /ichor (operation abort .*)/.exec((await until('wrong', reason)).advice);

    exited(await run(abort, { answers: [false] }), 'declined');
    expect(await operations.get('wrong')).toBeDefined();
    exited(await run(abort, { answers: [true] }));
    expect(await operations.get('wrong')).toBeUndefined();
  });
});

describe.each(['cluster rotate-ca prod --yes --follow', 'cluster credentials prod --acknowledge'])('%s', (line) => {
  /** How long the command sleeps, on a simulated clock, while the API server of its kubeconfig gives only this status. */
  async function patience(home: string, status: number, ...options: string[]): Promise<number> {
    const api = createManagementApi(createManualClock(), namespace);
    const answer = () => failure(status, 'NotFound', 'the server could not find the requested resource');
    await using server = await serveManagement({ ...api, answer }, { context: 'management', namespace });
    writeFileSync(join(home, 'config'), server.kubeconfig);
    const { environment, printed } = aCliEnvironment({
      directory: home,
      home,
      env: { KUBECONFIG: join(home, 'config') },
    });
    let slept = 0;
    const notes: string[] = [];
    const sleep = async (ms: number, signal: AbortSignal) => {
      if (signal !== environment.interrupted) return environment.clock.sleep(ms, signal);
      if (options.length === 0) notes.push(printed.stderr);
      slept += ms;
    };
    const clock = { ...environment.clock, sleep, monotonic: () => slept };
    expect(await runCli([...line.split(' '), ...options], { ...environment, clock })).not.toBe(0);
    for (const note of notes) expect(note).toContain(`found no bundle in ${home}`);
    return slept;
  }

  it('waits for an API server that is away, even without a sign of a controller', async () => {
    expect(await patience(anEmptyFolder(), 503)).toBeGreaterThan(500_000);
  });

  it('waits for the CRDs only if a controller is known to be meant', async () => {
    const home = anEmptyFolder();
    expect(await patience(home, 404)).toBeLessThan(10_000);
    expect(await patience(home, 404, '-n', namespace)).toBeGreaterThan(500_000);
    mkdirSync(join(home, '.ichor/clusters/prod-0123abcd'), { recursive: true });
    expect(await patience(home, 404)).toBeGreaterThan(500_000);
  });
});

it('an import passes over a worker among the endpoints, and the directory then works', async () => {
  const { run, world, path } = await aCaCluster(1, { workers: 1 });
  async function importThrough(nodes: string[], options: string) {
    const endpoints = nodes.map((node) => world.find(node).address);
    writeFileSync(join(path, 'given'), await aTalosconfig(world.bundle.talos, world.clock.now(), { endpoints }));
    return run(`cluster import --talosconfig given ${options}`);
  }

  exited(await importThrough(['w1', 'cp1'], '--dir read'));
  exited(await importThrough(['w1', 'cp1'], '--dir checked --secrets secrets.yaml'));
  exited(await run('cluster rotate --dir read --only talos-token --yes --follow'));
  expect((await importThrough(['w1'], '--dir none')).stderr).toContain('Use a control plane as the endpoint');
  powerOff(world, world.find('cp1'), undefined);
  exited(await importThrough(['cp1', 'w1'], '--dir none'), 'unreachable');
});
