import { expect, it } from 'vitest';
import { quantityOf } from '../../pkg/kube/nodes/resources.ts';
import { isServing } from '../../pkg/kube/workloads/pod-trouble.ts';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import { talosCluster } from '../talos/cluster.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { operatorDirectory } from './cluster-directory.ts';
import { expectHealthy } from './end-state.ts';
import { readAudit } from './ichor-process.ts';
import { terminalIn } from './terminal.ts';
import { patientKubectl } from './volume-workloads.ts';

const PATIENT = { timeout: 900_000, interval: 1_000 };

/** A Deployment of one pod, which may run on a control plane. */
function deployment(name: string, pod = {}, container = {}) {
  const labels = { app: name };
  const spec = {
    tolerations: [{ key: 'node-role.kubernetes.io/control-plane', operator: 'Exists' }],
    terminationGracePeriodSeconds: 2,
    containers: [{ name, image: 'ichor/web:1', ...container }],
    ...pod,
  };
  return {
    ...{ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { namespace: 'default', name } },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

const on = (node: string) => ({ nodeSelector: { 'kubernetes.io/hostname': node } });

/** A Deployment that only `node` can run, and whose pod takes this long to stop. */
function tied(name: string, node: string, seconds: number) {
  const lifecycle = { preStop: { sleep: { seconds } } };
  return deployment(name, { ...on(node), terminationGracePeriodSeconds: seconds + 5 }, { lifecycle });
}

/** Requests 60% of a Node's memory. */
function mostOf({ status }) {
  return {
    resources: { requests: { memory: `${Math.round((0.6 * quantityOf(status.allocatable.memory)) / 2 ** 20)}Mi` } },
  };
}

describeReal(
  'a tied pod that stops more slowly than the drain timeout, beside one that has no room elsewhere',
  { tools: RIG_TOOLS, root: true, linux: true },
  () => {
    it('costs its neighbour one stop for each reboot, and a pause brings both back', {
      timeout: 2_400_000,
    }, async () => {
      await using stack = new AsyncDisposableStack();
      const cluster = stack.use(await talosCluster({ controlPlanes: 1, workers: 1, name: 'slow11' }));
      const directory = stack.use(await operatorDirectory(cluster));
      const { start, run } = terminalIn(directory.path, stack);
      const [node, worker] = cluster.machines.map(({ name }) => name);
      const get = async (...args) =>
        JSON.parse(succeeded('get', await cluster.kubectl(['get', ...args, '-o', 'json'])));
      const kubectl = (line: string, input = '') => patientKubectl(cluster, line, input);
      const large = mostOf(JSON.parse(await kubectl(`get node ${worker} -o json`)));
      const items = [
        ...[tied('runner', node, 70), tied('dns', node, 25)],
        ...[deployment('ballast', on(worker), large), deployment('large', {}, large), deployment('small')],
      ];
      async function serving() {
        const { items: pods } = JSON.parse(await kubectl('get pods -n default -o json'));
        return Object.fromEntries(pods.filter(isServing).map((pod) => [pod.metadata.labels?.app, pod]));
      }
      const [here, there] = [node, worker].map((nodeName) => ({ spec: { nodeName } }));
      await kubectl(`cordon ${worker}`);
      await kubectl('apply --validate=false -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
      await expect.poll(serving, PATIENT).toMatchObject({ large: here, small: here });
      await kubectl(`uncordon ${worker}`);
      await expect.poll(serving, PATIENT).toMatchObject({ ballast: there });

      const stopped = { runner: new Set(), dns: new Set() };
      async function look() {
        const { items: pods } = await get('pods', '-n', 'default', '-l', 'app in (runner,dns)');
        for (const { metadata } of pods) if (metadata.deletionTimestamp) stopped[metadata.labels.app].add(metadata.uid);
        return { ready: pods.filter(isServing).length, runner: stopped.runner.size, dns: stopped.dns.size };
      }
      const effects = () =>
        readAudit(directory.path).flatMap(({ effect, outcome }) =>
          outcome === 'ok' && /cordon|^reboot/.test(effect) ? effect : [],
        );
      await expect.poll(look, PATIENT).toMatchObject({ ready: 2 });

      const rotation = start('cluster rotate --only etcd --drain-timeout 40s --yes --follow --settle 2s');
      await expect.poll(look, PATIENT).toEqual({ ready: 1, runner: 1, dns: 0 });
      await expect.poll(look, PATIENT).toEqual({ ready: 0, runner: 1, dns: 1 });
      await run('operation pause');
      await expect.poll(look, PATIENT).toEqual({ ready: 2, runner: 1, dns: 1 });
      expect((await get('node', node)).spec.unschedulable).toBeUndefined();
      expect(effects(), rotation.output()).toEqual(['cordon', 'uncordon']);

      await expect.poll(serving, PATIENT).toMatchObject({ large: here, small: there });
      const moved = await serving();
      expect(rotation.output()).toMatch(/may have no room for pods of default\/large\./);
      expect(rotation.output()).toMatch(/start on another node: .*small/);
      expect(
        Date.parse(moved.large.metadata.creationTimestamp),
        'the pod without room moves last',
      ).toBeGreaterThanOrEqual(Date.parse(moved.small.status.containerStatuses[0].state.running.startedAt));

      await run('operation resume');
      await expect.poll(() => look().then(() => rotation.child.exitCode), PATIENT).not.toBeNull();
      expect(await rotation.ended, rotation.output()).toBe(0);
      expect(rotation.output()).toMatch(/have a long grace period.*runner/s);
      expect(await look()).toEqual({ ready: 2, runner: 3, dns: 3 });
      await expect.poll(serving, PATIENT).toMatchObject({ large: here, small: there, ballast: there });
      expect(effects().slice(2), rotation.output()).toEqual([
        'cordon',
        'reboot',
        'uncordon',
        'cordon',
        'reboot',
        'uncordon',
      ]);
      await directory.handBack();
      await expectHealthy(cluster);
    });
  },
);
