import { expect, it } from 'vitest';
import { operationResponse } from '../../../internal/server/messages.ts';
import { pageText } from '../../../internal/server/steps.ts';
import { answer } from '../../../internal/simulator/index.ts';
import { CLUSTER } from '../journeys/controller/management.ts';
import { CHECK, exited } from '../sample/cli-cluster.ts';
import { aManagedCluster } from '../sample/managed-cluster.ts';
import { giveWebARole } from '../sample/web-role.ts';

const WEB = 'default/Deployment/web';

function storeCopy(world): void {
  const [plane] = world.planes();
  const body = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'user-data' },
    stringData: { config: plane.config },
  };
  answer(world, plane, { method: 'POST', path: '/api/v1/namespaces/default/secrets', query: {}, body });
}

function crashAfterRestart({ kubernetes: { workloads } }): void {
  const { control } = workloads;
  workloads.control = (world) => {
    control(world);
    if (!workloads.deployments.find(({ name }) => name === 'web').restartedAt) return;
    for (const pod of workloads.pods.filter(({ app }) => app === 'web')) pod.failedAt ??= world.clock.now();
  };
}

const SITUATIONS = [
  {
    name: 'a workload that is left to its owner, and a copy in a Secret',
    arrange: storeCopy,
    spec: { rotation: { targets: ['kubernetes'] }, restartWorkloads: 'System' },
    warning: 'default/user-data',
    before: /Export the bundle.*Deployment\/web.*Give the new credentials(?!.*user-data)/s,
    after: /Deployment\/web.*user-data.*saved machine configs.*Back up etcd/s,
  },
  {
    name: 'networking that was not restarted',
    spec: { rotation: { targets: ['kubernetes'] }, restartWorkloads: 'Never' },
    before: /kube-proxy.*coredns.*web/s,
    after: /kube-proxy.*Back up etcd/s,
    failing: 'kube-system/DaemonSet/kube-proxy',
  },
  {
    name: 'a leak response whose restart takes a workload down',
    arrange: crashAfterRestart,
    spec: { rotation: { targets: ['service-account'], compromised: true }, restartWorkloads: 'Rolling' },
    after: /1 down.*Deployment\/web.*Back up etcd/s,
    failing: WEB,
  },
];

/** The wire API has a browser's words where the CLI names a bare flag. */
const onPage = (text: string) =>
  pageText(text, {
    namespace: CLUSTER.namespace,
    selection: () => ['-n', CLUSTER.namespace, '--cluster', CLUSTER.name],
  });

/** Checks that the CLI's output and `status.advice` have the steps of the wire API, and returns those as text. */
function expectSameSteps(steps, printed: string, advice: string): string {
  expect(advice.match(/^- /gm)).toHaveLength(steps.length);
  for (const { text, command = '', topic } of steps) {
    // The page has buttons for the download, so its step is only the merge that the others mention beside it.
    if (command.includes(' --merge')) {
      expect(advice).toContain(command.replace(' --merge', ''));
      for (const each of [advice, printed]) expect(each).toContain('--merge');
      continue;
    }
    expect(onPage(advice)).toContain(text);
    expect(advice).toContain(command);
    expect(onPage(printed)).toContain(text);
    // The CLI has written the credentials, and names their files instead.
    if (topic !== 'credentials') expect(printed).toContain(command.split(' -n ')[0]);
  }
  const commandsIn = (text: string) => text.match(/(?<=^ +)kubectl -n (default|kube-system) .*?(?= #|$)/gm) ?? [];
  const workloads = steps.flatMap((step) => step.workloads ?? []);
  expect(advice.match(/^ +kubectl -n (default|kube-system) .*/gm) ?? []).toEqual(
    workloads.map((name) => expect.stringContaining(name.split('/').at(-1))),
  );
  expect(commandsIn(printed)).toEqual(commandsIn(advice));
  return steps.flatMap((step) => [step.text, step.workloads]).join('\n');
}

it.each(SITUATIONS)(
  'the CLI, the resources and the wire API agree about $name',
  async ({ arrange, spec, warning, before, after, failing }) => {
    const { world, management, operations, ichor, until, call } = await aManagedCluster();
    const wire = async () => {
      const served = await management.fleet.open({ namespace: CLUSTER.namespace, cluster: CLUSTER.name });
      return (await operationResponse(served, await served.store.readOperation('rotate'))).operation;
    };
    giveWebARole(world);
    arrange?.(world);
    await operations.create('rotate', {
      metadata: { annotations: { 'ichor.maesh.dev/requested-by': 'alice' } },
      spec: { clusterRef: { name: CLUSTER.name }, type: 'rotation', ...spec },
    });

    if (before) {
      const { advice } = await until('rotate', 'AwaitingCredentials');
      const printed = exited(await ichor('cluster credentials'));
      expect(expectSameSteps((await wire()).stepsBeforeSwitch, printed, advice)).toMatch(before);
    }

    const summary = exited(await ichor('cluster rotate --yes --follow --verbose')).split(/^Operation .* completed/m)[1];
    const views = await management.views();
    const { nextSteps, leftToUser } = (await wire()).result;
    const steps = [...nextSteps, ...leftToUser.map((text) => ({ text }))];
    expect(expectSameSteps(steps, summary, (await until('rotate', 'Completed')).advice)).toMatch(after);

    const { findings } = JSON.parse(exited(await ichor(CHECK), failing ? 'check-failed' : 'ok'));
    const [{ status }] = management.api.all('talosclusters');
    for (const each of [findings, status.findings, (await call('getCluster')).cluster.findings]) {
      expect(each.map(({ kind }) => kind)).toEqual(findings.map(({ kind }) => kind));
      const named = each.filter(({ kind }) => kind === 'WorkloadFailing').map(({ message }) => message);
      expect(named).toEqual(failing ? [expect.stringContaining(failing)] : []);
    }
    const [row] = (await call('listOperations')).operations;
    expect(row.failingWorkloadCount).toBe(failing ? 1 : 0);
    expect(/WorkloadFailing: (.*)/.exec(exited(await ichor('operation list')))?.[1]).toBe(failing);
    expect(status.conditions.find(({ type }) => type === 'WorkloadsFailing').status).toBe(failing ? 'True' : 'False');
    for (const problems of Object.values(views)) expect(problems.length > 0).toBe(failing !== undefined);

    const warnings = management.api
      .all('events')
      .filter(({ reason }) => reason === 'PlanWarning')
      .map(({ message }) => message);
    expect(warnings.join()).not.toContain('may be missing');
    if (warning) expect(warnings.filter((note) => note.includes(warning))).toHaveLength(1);
  },
);
