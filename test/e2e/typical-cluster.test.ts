import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { CA_TARGETS } from '../../api/v1alpha1/index.ts';
import { caOf } from '../../pkg/bundle/index.ts';
import type { PodObject } from '../../pkg/kube/index.ts';
import { createCa } from '../../pkg/pki/index.ts';
import { describeReal } from '../support/real.ts';
import { output, run } from '../support/run.ts';
import {
  APPLICATIONS,
  accountWithRole,
  CALLER_PORTS,
  type CephLog,
  cephOperator,
  ENFORCE,
  isRunning,
  POD_COUNTS,
  replicaCounter,
  WITH_ROLE,
} from '../talos/applications.ts';
import { succeeded } from '../talos/clients.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { regenerateConfiguration } from '../talos/configuration.ts';
import { firewalledWorkstation } from '../talos/firewall.ts';
import { KUBE_PROXY_PATCH } from '../talos/kube-proxy.ts';
import { clusterDirectory } from '../talos/layout.ts';
import { csrApprover, runOperator, STORAGE_CRD, STORAGE_NAME, storageOperator } from '../talos/operators.ts';
import { waitFor } from '../talos/wait.ts';
import { createSecrets } from '../talos/workloads.ts';
import { toolPath } from '../tools/tools.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import { type Before, bundleIn, expectHealthy, expectOldRefused, takeBefore } from './end-state.ts';
import { readAudit, startIchor } from './ichor-process.ts';
import { annotateAsPrinted, untilAwaited } from './owner-restarts.ts';

const NEEDS = {
  tools: ['machined', 'talosctl', 'kubectl', 'etcdctl', 'kube-proxy'],
  programs: ['nft'],
  root: true,
  linux: true,
};

const NAME = 'typical';
const SECRETS = 50;
const LEGACY = 'refused/Deployment/legacy';
const SERVER_TLS_BOOTSTRAP = 'apiVersion: v1alpha1\nkind: KubeletConfig\nconfig:\n  serverTLSBootstrap: true\n';

async function p384Bundle(): Promise<string> {
  const secrets = parse(await output(toolPath('talosctl'), ['gen', 'secrets', '-o', '-']));
  const fields = { talos: 'os', kubernetes: 'k8s', etcd: 'etcd', 'kubernetes-aggregator': 'k8saggregator' };
  for (const target of CA_TARGETS) {
    const { certificate, key } = await createCa(target, { now: Date.now(), algorithm: 'ecdsa-p384' });
    secrets.certs[fields[target]] = { crt: btoa(certificate.pem), key: btoa(key.expose()) };
  }
  return stringify(secrets, { lineWidth: 0 });
}

const secretboxOf = (bundle: string): string => parse(bundle).secrets.secretboxencryptionsecret;

/**
 * Names the bundle's key `key1`, as talhelper does. A patch would append to the generated rules, so they are deleted
 * first.
 */
function key1Patches(bundle: string): string[] {
  const document = { apiVersion: 'v1alpha1', kind: 'KubeEtcdEncryptionConfig' };
  const providers = [{ secretbox: { keys: [{ name: 'key1', secret: secretboxOf(bundle) }] } }];
  return [
    { ...document, $patch: 'delete' },
    { ...document, config: { resources: [{ resources: ['secrets'], providers }] } },
  ].map((patch) => stringify(patch));
}

/**
 * A Deployment with the default strategy, which starts a new pod before it stops an old one. Only the worker can run
 * its pods. It has a role, so Ichor restarts it.
 */
function deployment(app: string, replicas: number, container: object, pod: object = {}): object {
  const readinessProbe = { httpGet: { path: '/', port: 8080 }, periodSeconds: 1 };
  const containers = [{ name: 'web', image: 'ichor/web:1', readinessProbe, ...container }];
  const template = { metadata: { labels: { app } }, spec: { containers, ...WITH_ROLE, ...pod } };
  return {
    ...{ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: app, namespace: NAME } },
    spec: { replicas, selector: { matchLabels: { app } }, template },
  };
}

const APART = { labelSelector: { matchLabels: { app: 'crowded' } }, topologyKey: 'kubernetes.io/hostname' };
const MANIFESTS = [
  {
    ...{ apiVersion: 'v1', kind: 'Namespace' },
    metadata: { name: NAME, labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } },
  },
  STORAGE_CRD,
  ...accountWithRole(NAME),
  ...APPLICATIONS,
  deployment('single', 1, { ports: [{ containerPort: 8080, hostPort: 8080 }] }),
  deployment(
    'crowded',
    2,
    {},
    { affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [APART] } } },
  ),
];

describeReal(
  'Ichor on a typical 3+1 cluster (config generator, load balancer, signed kubelets, workloads and storage)',
  NEEDS,
  () => {
    const stack = new AsyncDisposableStack();
    let cluster: TalosCluster;
    let directory: OperatorDirectory;
    let before: Before;
    let oldBundle: string;
    let awaited: string[];
    let code: number;
    let printed: string;
    let lifts = 0;
    let rollingPlan: string;
    let firstPods: PodObject[];
    const ceph: CephLog = { isHealthy: false, stops: 0, mostOut: 0 };
    const readyReplicas: number[] = [];
    const podStatuses: Record<string, number[]> = {};

    const kubectl = async (...args: string[]): Promise<string> => succeeded('kubectl', await cluster.kubectl(args));
    const pods = async () => JSON.parse(await kubectl('-n', NAME, 'get', 'pods', '-o=json')).items;
    const phases = async (): Promise<string[]> =>
      (await pods()).map(({ metadata, status }) => `${metadata.labels.app ?? metadata.name} ${status.phase}`).sort();
    const PHASES = ['crowded Pending', 'crowded Running', `${STORAGE_NAME} Running`, 'single Running'];

    const running = async (): Promise<PodObject[]> =>
      JSON.parse(await kubectl('get', 'pods', '-A', '-o=json')).items.filter(isRunning);
    const within = (all: PodObject[], namespace: string): PodObject[] =>
      all.filter(({ metadata }) => metadata.namespace === namespace);
    const onWorker = (all: PodObject[], namespace: string): string[] =>
      within(all, namespace)
        .filter(({ spec }) => spec.nodeName === 'w1')
        .map(({ metadata, status }) => `${metadata.uid} ${status?.containerStatuses?.[0]?.containerID}`);

    /** Each restart of a workload, as the secret that caused it and the workload. */
    function restarts(): string[] {
      const steps = readAudit(directory.path)
        .filter(({ phase, effect }) => phase === 'before' && effect === 'restart-workload')
        .map(({ stage, message }) => `${stage === 'Rewriting' ? 'key' : 'CA'} ${message.split(':')[0]}`);
      return [...new Set(steps)];
    }

    async function startApplications(): Promise<void> {
      const allRun = async (): Promise<boolean> => {
        firstPods = await running();
        return Object.entries(POD_COUNTS).every(([namespace, count]) => within(firstPods, namespace).length === count);
      };
      await waitFor('the applications and Ceph', 600_000, async () => ceph.isHealthy && (await allRun()), 3_000);
      await kubectl('label', '--overwrite', 'namespace', 'refused', `${ENFORCE}=restricted`);
    }

    /** How many static pods Talos has a status for, on each control plane. */
    function countPodStatuses(): Promise<number[]> {
      const talosconfig = join(directory.path, 'talosconfig');
      return Promise.all(
        cluster.controlPlanes.map(async ({ address }) => {
          const args = ['--talosconfig', talosconfig, '-e', address, '-n', address, 'get', 'staticpodstatus'];
          const listed = succeeded('talosctl get', await run(toolPath('talosctl'), args, { timeoutMs: 60_000 }));
          return listed.match(/kube-system\//g)?.length ?? 0;
        }),
      );
    }

    beforeAll(async () => {
      oldBundle = await p384Bundle();
      const kubeconfig = (): string => join(directory?.path ?? clusterDirectory(NAME), 'kubeconfig');
      // Start the CSR approver first, because the cluster is not healthy until the kubelets have their certificates.
      stack.use(runOperator(kubeconfig, csrApprover));
      const patches = { all: [SERVER_TLS_BOOTSTRAP], controlPlane: [KUBE_PROXY_PATCH, ...key1Patches(oldBundle)] };
      cluster = stack.use(
        await talosCluster({ controlPlanes: 3, workers: 1, name: NAME, secrets: oldBundle, patches }),
      );
      directory = stack.use(await operatorDirectory(cluster));
      before = await takeBefore(cluster);

      const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: MANIFESTS });
      succeeded('apply the workloads', await cluster.kubectl(['apply', '-f', '-'], { input, timeoutMs: 300_000 }));
      stack.use(runOperator(kubeconfig, cephOperator(ceph)));
      stack.use(
        runOperator(
          kubeconfig,
          storageOperator(NAME, 'cp2', () => void lifts++),
        ),
      );
      await createSecrets(cluster, SECRETS);
      await startApplications();
      await waitFor('the pods', 300_000, async () => (await phases()).join() === PHASES.join(), 2_000);
      const newest = Math.max(...(await pods()).map(({ metadata }) => Date.parse(metadata.creationTimestamp)));
      await waitFor('the Pending pod to count as stuck', 60_000, () => Date.now() > newest + 35_000);
      podStatuses.before = await countPodStatuses();

      const args = ['cluster', 'rotate', '--dir', directory.path, '--all'];
      const workstation = { home: directory.path, network: await firewalledWorkstation(cluster) };
      const planning = startIchor([...args, '--restart-policy', 'rolling', '--dry-run', '-o', 'json'], workstation);
      planning.child.stderr?.pipe(process.stderr, { end: false });
      [rollingPlan] = await Promise.all([text(planning.child.stdout), planning.ended]);

      await using _counting = runOperator(kubeconfig, replicaCounter(readyReplicas));
      const ichor = startIchor([...args, '--yes', '--follow'], { ...workstation, echo: true });
      stack.defer(() => ichor.kill9());
      awaited = await untilAwaited(ichor, 3_000_000);
      for (const owner of awaited) await annotateAsPrinted(directory.path, ichor.output(), owner);
      const isPastIssuing = (): boolean => readAudit(directory.path).some(({ stage }) => stage === 'Rewriting');
      await waitFor('Rewriting', 3_600_000, () => isPastIssuing() || ichor.child.exitCode !== null, 1_000);
      podStatuses.afterIssuing = await countPodStatuses();
      // The old service-account key stays for an application that cannot be restarted, until its owner skips it.
      const isWaiting = (): boolean => /--skip-workload: refused\/Deployment\/legacy/.test(ichor.output());
      await waitFor('the wait for legacy', 1_200_000, () => isWaiting() || ichor.child.exitCode !== null, 1_000);
      const skip = ['operation', 'resume', '--dir', directory.path, '--skip-workload', 'refused/legacy'];
      expect(await startIchor(skip, { ...workstation, echo: true }).ended).toBe(0);
      code = await ichor.ended;
      printed = ichor.output().replace(/\s+/g, ' ');
      await directory.handBack();
    }, 5_400_000);

    afterAll(() => stack.disposeAsync(), 300_000);

    it('rotates everything with one command, through the load balancer', () => {
      expect(code, printed.slice(-2_000)).toBe(0);
      expect(printed).toContain('No direct route to kube-apiserver on cp1, cp2, cp3');
      expect(printed).toMatch(/verified indirectly, from what the nodes report: [^.]*apid of w1[^.]*trustd of cp1/);
    });

    it('blocks only for the application that it cannot restart', () => {
      expect(awaited).toEqual([LEGACY]);
      expect(printed).not.toMatch(/\bblocked\b(?!, AwaitingWorkloadRestarts)/i);
    });

    it('verifies the renewed tokens on the nodes, and does not wait for them to expire', () => {
      expect(readAudit(directory.path).map(({ message }) => message)).toContainEqual(
        expect.stringContaining('have tokens of the new key'),
      );
      expect(printed).not.toMatch(/for the kubelets to renew|still uses a cached token/);
    });

    it('moves the twenty applications that never call the API only by drains', async () => {
      expect(restarts().filter((each) => each.includes(' quiet/'))).toEqual([]);
      expect(onWorker(firstPods, 'quiet')).toHaveLength(16);
      expect(onWorker(await running(), 'quiet')).toEqual(onWorker(firstPods, 'quiet'));
      const generations = '-o=jsonpath={.items[*].metadata.generation}';
      expect(await kubectl('-n', 'quiet', 'get', 'deploy,sts', generations)).toBe(Array(20).fill(1).join(' '));
      expect(within(await running(), 'quiet')).toHaveLength(20);
    });

    it.each(Object.entries(CALLER_PORTS))(
      'keeps the API reachable for %s, which reads ca.crt once',
      async (name, port) => {
        const pod = within(await running(), 'callers').find(({ metadata }) => metadata.labels?.name === name);
        const url = `http://${cluster.machine(pod?.spec.nodeName ?? '').address}:${port}/stats`;
        const successes = async (): Promise<number> => {
          const { requests, failures } = await (await fetch(url, { signal: AbortSignal.timeout(10_000) })).json();
          return requests - failures;
        };
        const soFar = await successes();
        await expect.poll(successes, { timeout: 60_000, interval: 1_000 }).toBeGreaterThan(soFar);
      },
    );

    it('names the application whose replacement Pod Security would refuse, and leaves it running', async () => {
      expect(onWorker(firstPods, 'refused')).toHaveLength(1);
      expect(onWorker(await running(), 'refused')).toEqual(onWorker(firstPods, 'refused'));
      expect(printed).toContain(LEGACY);
      expect(printed).toMatch(/up to [\w ]+ for old tokens/);
    });

    it('never has more than one OSD down or recovering', () => {
      expect(ceph.mostOut).toBe(1);
      expect(ceph.stops).toBeGreaterThanOrEqual(5);
      expect(restarts().filter((each) => each.includes(' rook-ceph/'))).toEqual([]);
    });

    it('never has fewer than two of three slow replicas ready, although they have no PodDisruptionBudget', () => {
      process.stderr.write(`Ready replicas: ${readyReplicas.join(' ')}\n`);
      expect(
        within(firstPods, 'quorum')
          .map(({ spec }) => spec.nodeName)
          .sort(),
      ).toEqual(['cp1', 'cp2', 'cp3']);
      expect(Math.min(...readyReplicas)).toBe(2);
      // The counter may miss the moment between two reboots, but not that between two stages.
      expect(readyReplicas.join('')).toMatch(/^3232/);
    });

    it('makes fewer restarts than the plan of the policy rolling', () => {
      const planned = JSON.parse(rollingPlan).plan.workloads.filter(({ verdict }) => verdict === 'restart').length;
      process.stderr.write(
        `Restarts: ${restarts().length} with needed (${restarts().join(', ')}); ${2 * planned} with rolling, whose plan has ${planned} workloads, once for the CA and once for the key\n`,
      );
      expect(restarts().length).toBeLessThan(planned);
    });

    it('rotates although Talos reports no static pod status between the Issuing and Dropping stages', async () => {
      expect(podStatuses).toEqual({ before: [3, 3, 3], afterIssuing: [0, 0, 0] });
      await expect.poll(countPodStatuses, { timeout: 60_000, interval: 3_000 }).toEqual([3, 3, 3]);
    }, 120_000);

    it('replaces each P-384 CA with a new P-384 CA', async () => {
      const bundle = await bundleIn(directory.path);

      expect(CA_TARGETS.map((target) => caOf(bundle, target).certificate.algorithm)).toEqual(
        Array(4).fill('ecdsa-p384'),
      );
      await expectOldRefused(cluster, before, CA_TARGETS);
    }, 300_000);

    it('warns of downtime, and evicts pods that cannot roll out, once for the new CA and once for the new service-account key', async () => {
      const evictions = readAudit(directory.path)
        .filter(
          ({ phase, message }) =>
            phase === 'before' && message.startsWith(`${NAME}/`) && message.includes('so Ichor evicts'),
        )
        .map(({ stage, message }) => `${stage} ${/Deployment\/(\w+)/.exec(message)?.[1]}`);

      expect(printed).toMatch(/down for a moment at each restart, one at a time: .*\bcrowded, single\b/);
      expect(evictions.sort()).toEqual(
        ['Accepting', 'Rewriting'].flatMap((stage) => ['crowded', 'crowded', 'single'].map((app) => `${stage} ${app}`)),
      );
      expect(await kubectl('-n', NAME, 'get', 'deployments', '-o=jsonpath={.items[*].metadata.generation}')).toBe(
        '1 1',
      );
      await expect.poll(phases, { timeout: 60_000, interval: 2_000 }).toEqual(PHASES);
    }, 120_000);

    it('waits before each reboot for an operator to lift its PodDisruptionBudget, and suggests --evacuation-hook', () => {
      expect(printed).toContain(`The drain waits for an operator to lift these PodDisruptionBudgets`);
      expect(printed).toContain('--evacuation-hook');
      expect(printed).not.toMatch(/drain cannot finish|--drain never/);
      expect(lifts).toBe(cluster.machine('cp2').boots() - (before.boots.cp2 ?? 0));
      expect(lifts).toBeGreaterThanOrEqual(2);
    });

    it('leaves every Secret readable under a config regenerated from the new bundle that names the encryption key key1', async () => {
      const [oldKey, newKey] = [oldBundle, await readFile(cluster.secretsFile, 'utf8')].map(secretboxOf);
      expect(newKey === oldKey).toBe(false);
      const withNewKey = (argument: string): string => argument.replace(oldKey ?? '', newKey ?? '');
      const file = await regenerateConfiguration(cluster.directory, [], 'controlplane', withNewKey);
      expect((await readFile(file, 'utf8')).match(/name: key\d/g)).toEqual(['name: key1']);

      for (const { address: node } of cluster.controlPlanes)
        succeeded('apply', await cluster.talosctl(['apply-config', '--mode', 'no-reboot', '--file', file], { node }));
      // Reboot, because a running API server would answer from its cache, with the keys that it started with.
      succeeded('reboot', await cluster.talosctl(['reboot', '--wait'], { timeoutMs: 300_000 }));
      await expectHealthy(cluster);

      const list = ['--server', cluster.apiServers[0] ?? '', 'get', 'secrets', '-A', '-o=json'];
      const { items } = JSON.parse(await waitFor('the Secrets', 120_000, () => kubectl(...list), 2_000));
      const isIntact = ({ metadata, data }) => data?.value === btoa(metadata.name.replace('secret-', 'value '));
      expect(items.filter(isIntact)).toHaveLength(SECRETS);
    }, 1_200_000);
  },
);
