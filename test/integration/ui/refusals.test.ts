import { join } from 'node:path';
import { expect, it } from 'vitest';
import { HANDOFF_ANNOTATION, handoffToken } from '../../../api/v1alpha1/index.ts';
import { ROTATION_POLICY, TALOS_OPERATION } from '../../../api/v1alpha1/resources/index.ts';
import { openLab } from '../../../internal/lab/run-lab.ts';
import { UNSAVED_CONDITION } from '../../../internal/rotation/ca/way-back.ts';
import { forAwaitedWorkloads } from '../../../internal/rotation/remedies/workloads.ts';
import { connectManagement, objectsOf, openKubernetesStore } from '../../../internal/store/kubernetes/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { aFolder } from '../../builders/cli.ts';
import { anOperation } from '../../builders/rotation.ts';
import { MANAGEMENT_TOOLS, startManagementCluster } from '../../real/controller/management.ts';
import { launchBrowser, openTab } from '../../real/ui/browser.ts';
import { LAB } from '../../real/ui/journey.ts';
import { createCluster, createMachine, createUser, inDays, OPERATOR, serveObjects } from '../../real/ui/kubernetes.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { describeReal } from '../../support/real.ts';

describeReal('a reboot that would erase data, in Chromium', { programs: ['chromium'] }, () => {
  it('has one command to copy for each namespace, wherever it is shown', { timeout: 480_000 }, async () => {
    await using stack = new AsyncDisposableStack();
    const home = stack.use(aFolder()).path;
    const program = [process.execPath, await builtIchor({ withUi: true })];
    const { lab } = stack.use(
      await openLab({ ...LAB, workers: 0, directory: join(home, 'lab'), controller: { program } }),
    );
    const { workloads } = lab.world.kubernetes;
    const commands = Object.entries({ monitoring: 'kube-prometheus-stack-grafana', works: 'traefik' }).map(
      ([namespace, name]) => {
        workloads.add(lab.world, { namespace, name, emptyDirs: [{ name: 'data', holds: 'file' }] });
        const pod = workloads.pods.find(({ app }) => app === name).name;
        return `kubectl annotate pod -n ${namespace} ${pod} cluster-autoscaler.kubernetes.io/safe-to-evict=true --overwrite`;
      },
    );
    const { kubeconfig, ui } = lab.status().controller;
    const { client, namespace } = stack.use(
      await connectManagement({ kubeconfig, env: {}, clock: createSystemClock(), workingDirectory: home }),
    );
    const tab = stack.use(await openTab(stack.use(await launchBrowser()), ui));
    const { page } = tab;
    async function expectCommands(name: string): Promise<void> {
      await tab.see('a reboot would erase these pods');
      await tab.inspect(name);
      expect.soft(await page.locator('.command code').allTextContents(), name).toEqual(commands);
      expect.soft(await page.locator('p', { hasText: 'kubectl annotate' }).count(), name).toBe(0);
    }

    await page.getByRole('link', { name: 'prod', exact: true }).click();
    await tab.press('Rotate');
    await tab.press('Select all');
    await tab.press('Review plan');
    await expectCommands('erases-plan');
    expect(await page.getByRole('button', { name: 'Start rotation' }).isDisabled()).toBe(true);

    const operations = objectsOf(client, TALOS_OPERATION, namespace);
    await operations.create('all', { spec: { clusterRef: { name: 'prod' }, type: 'rotation' } });
    await page.goto(`${page.url()}/operations/all`);
    await expectCommands('erases-operation');
    await operations.delete('all');

    await objectsOf(client, ROTATION_POLICY, namespace).create('yearly', {
      spec: { clusters: { names: ['prod'] }, certificateAuthorities: { targets: ['etcd'], maxAge: '1s' } },
    });
    await page.getByRole('link', { name: 'Policies' }).click();
    await expectCommands('erases-policy');
    await page.getByRole('link', { name: 'Clusters' }).first().click();
    await tab.see('Rotation skipped');
    await tab.inspect('erases-list');
    await page.getByRole('link', { name: 'See what to do' }).click();
    await expectCommands('erases-cluster');
    expect(tab.problems).toEqual([]);
  });
});

describeReal(
  "the hand-off in the controller's own cluster",
  { tools: MANAGEMENT_TOOLS, programs: ['chromium'] },
  () => {
    it('is offered to an operator only once somebody has the credentials, and then gives each step to copy', async () => {
      await using server = await startManagementCluster();
      const at = { namespace: await server.newNamespace(), name: 'prod' };
      await createCluster(server.client, at);
      await createMachine(server.client, at, 'cp1');
      const store = openKubernetesStore(server, at);
      const created = await store.createOperation({ name: 'ca', spec: anOperation().spec });
      const waiting = await store.updateOperation(created, {
        status: {
          ...created.status,
          ...{ phase: 'InProgress', stage: 'AwaitingCredentials', reason: 'AwaitingCredentials' },
          message: UNSAVED_CONDITION.message,
          caRotation: {
            ...created.status.caRotation,
            targets: ['kubernetes'],
            certificates: [{ name: 'kubernetes', old: 'a'.repeat(64), new: 'b'.repeat(64) }],
          },
          conditions: [{ ...UNSAVED_CONDITION, lastTransitionTime: inDays(0) }],
        },
      });
      await using ui = await serveObjects(server);
      await using browser = await launchBrowser();
      const token = await createUser(server.client, { namespace: at.namespace, name: 'operator' }, OPERATOR);
      await using tab = await openTab(browser, `${ui.url}/clusters/${at.namespace}/prod/operations/ca#token=${token}`);
      const complete = tab.page.getByRole('button', { name: 'Complete hand-off' });

      await tab.see('An administrator must act first');
      expect(await complete.isDisabled()).toBe(true);
      await tab.inspect('unsaved');

      await store.updateOperation(waiting, { status: { ...waiting.status, conditions: [] } });
      await expect.poll(() => complete.isEnabled(), { timeout: 60_000 }).toBe(true);

      const details = [
        { name: 'traefik', procedure: 'in-place' },
        { name: 'grafana', procedure: 'not-stopped' },
      ].map(({ name, procedure }) => ({
        ...{ owner: `apps/Deployment/${name}`, reason: 'it holds data in an emptyDir', procedure },
        dataPods: [
          { name: `${name}-0`, volumes: ['data'], address: '192.0.2.1', containers: [`${name}:3f9c2a71b04e`] },
        ],
      }));
      const owners = details.map(({ owner }) => owner);
      // A rotation waits for restarts only after its hand-off.
      await objectsOf(server.client, TALOS_OPERATION, at.namespace).patch('ca', {
        metadata: { annotations: { [HANDOFF_ANNOTATION]: handoffToken(waiting.status.caRotation) } },
      });
      const held = await store.readOperation('ca');
      await store.updateOperation(held, {
        status: {
          ...held.status,
          ...{ phase: 'Paused', reason: 'AwaitingWorkloadRestarts', message: 'waiting for 2 workloads to restart' },
          remedies: [...forAwaitedWorkloads({ observation: { operation: held } }, details)],
          caRotation: { ...held.status.caRotation, staleWorkloads: { total: 2, owners, awaited: owners, details } },
        },
      });
      await tab.page.getByText('Other ways out').click();
      await tab.inspect('awaited');
      expect(await tab.page.locator('.status .command:visible code').allTextContents()).toEqual([
        'talosctl -n 192.0.2.1 restart -k apps/traefik-0:traefik:3f9c2a71b04e',
        'talosctl -n 192.0.2.1 restart -k apps/grafana-0:grafana:3f9c2a71b04e',
        'kubectl annotate pod -n apps grafana-0 cluster-autoscaler.kubernetes.io/safe-to-evict=true --overwrite',
        expect.stringMatching(/^kubectl -n apps annotate deployment\/traefik .*side-apply$/),
        expect.stringMatching(/^kubectl -n apps annotate deployment\/grafana .*side-apply$/),
        expect.stringMatching(/^ichor operation resume --skip-workload /),
        expect.stringContaining(' patch talosoperation ca '),
      ]);
      expect(tab.problems).toEqual([]);
    });
  },
);
