import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  createRootCaPolicy,
  deleteRootCaPolicy,
  type KubeClient,
  listRootCas,
  planDrain,
  podsOnNode,
  readRootCaPolicy,
  withDryRun,
  writeRootCa,
} from '../../pkg/kube/index.ts';
import { readBudgets } from '../../pkg/kube/nodes/budgets.ts';
import { podRisksOf } from '../../pkg/kube/nodes/drain-risks.ts';
import { emptyDirsOf } from '../../pkg/kube/workloads/empty-dirs.ts';
import { podsOnNodes } from '../../pkg/kube/workloads/pods.ts';
import { writeCertificates } from '../../pkg/pki/index.ts';
import { CONTROL_PLANE_TOOLS, type ControlPlane, startControlPlane } from '../integration/kube/control-plane.ts';
import { describeReal } from '../support/real.ts';

const PATIENT = { timeout: 60_000, interval: 250 };
const PODS = '/api/v1/namespaces/default/pods';

describeReal("Ichor's handling of workloads, on a real control plane", { tools: CONTROL_PLANE_TOOLS }, () => {
  let plane: ControlPlane;
  let client: KubeClient;

  const create = (path: string, body: object): Promise<unknown> =>
    client.request({ method: 'POST', path, body, contentType: 'application/json', doing: `create in ${path}` });
  const certificatesIn = async (name: string): Promise<number | undefined> =>
    (await listRootCas(client)).find(({ namespace }) => namespace === name)?.fingerprints.length;
  const createPod = (name: string, spec: object): Promise<unknown> =>
    create(PODS, {
      metadata: { name, labels: { app: name } },
      spec: { containers: [{ name: 'main', image: 'none' }], ...spec },
    });

  beforeAll(async () => {
    plane = await startControlPlane({ controllerManager: true });
    client = plane.client();
  });
  afterAll(() => plane[Symbol.asyncDispose]());

  it('stops kube-controller-manager from overwriting the root CA bundle, but lets it publish the CA in new namespaces', async () => {
    const single = { namespace: 'default', pem: plane.kubernetesCa.certificate.pem, bundledAt: 'now' };
    const pem = writeCertificates([plane.kubernetesCa.certificate, plane.aggregatorCa.certificate]);
    await expect.poll(() => certificatesIn('default'), PATIENT).toBe(1);

    await createRootCaPolicy(client);
    await createRootCaPolicy(client);
    await writeRootCa(client, single);
    await expect
      .poll(() => writeRootCa(withDryRun(client), { ...single, pem }).then(String, String), PATIENT)
      .toContain('Ichor manages the CAs');
    await writeRootCa(client, { ...single, pem, bundledAt: 'later' });
    await expect.poll(() => plane.controllerManager?.log(), PATIENT).toContain('Ichor manages the CAs');
    expect(await certificatesIn('default')).toBe(2);

    // After a leak, the file must not get a CA back either.
    await writeRootCa(client, { ...single, pem: plane.aggregatorCa.certificate.pem, bundledAt: 'withdrawn' });
    await expect(writeRootCa(client, { ...single, pem, bundledAt: 'withdrawn' })).rejects.toThrow('Ichor manages');

    await create('/api/v1/namespaces', { metadata: { name: 'late' } });
    await expect.poll(() => certificatesIn('late'), PATIENT).toBe(1);
    await writeRootCa(client, { ...single, bundledAt: undefined });
    expect(await certificatesIn('default')).toBe(1);

    await client.request({
      method: 'PATCH',
      path: '/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies/ichor-root-ca-bundle',
      body: { spec: { validations: [{ expression: 'true' }] } },
      contentType: 'application/merge-patch+json',
      doing: 'give the policy another rule',
    });
    expect(await readRootCaPolicy(client)).toBe('partial');
    await createRootCaPolicy(client);
    expect(await readRootCaPolicy(client)).toBe('present');
    await deleteRootCaPolicy(client);
    await deleteRootCaPolicy(client);
    expect(await readRootCaPolicy(client)).toBe('absent');
  });

  it('does not drain a new pod that is pinned by nodeName, but drains one that the scheduler bound', async () => {
    const since = Date.now() - 1_000;
    await create('/api/v1/nodes', { metadata: { name: 'cp1' } });
    await expect.poll(() => createPod('pinned', { nodeName: 'cp1' }), PATIENT).toBeDefined();
    await createPod('bound', {});
    await create(`${PODS}/bound/binding`, { metadata: { name: 'bound' }, target: { name: 'cp1' } });

    expect(planDrain(await podsOnNode(client, 'cp1'), { since })).toMatchObject({
      evict: [{ name: 'bound' }],
      stay: [{ name: 'pinned', why: 'returned' }],
    });
  });

  it('reports bare pods, emptyDir data and a disruption budget that can never be met as risks of a drain', async () => {
    await create('/api/v1/nodes', { metadata: { name: 'cp2' } });
    const containers = [{ name: 'main', image: 'none', volumeMounts: [{ name: 'data', mountPath: '/data' }] }];
    await expect
      .poll(
        () => createPod('cache', { nodeName: 'cp2', containers, volumes: [{ name: 'data', emptyDir: {} }] }),
        PATIENT,
      )
      .toBeDefined();
    // A budget does not hold a Pending pod.
    await client.request({
      method: 'PATCH',
      path: '/api/v1/namespaces/default/pods/cache/status',
      body: { status: { phase: 'Running' } },
      contentType: 'application/merge-patch+json',
      doing: 'start the pod',
    });
    const spec = { minAvailable: 1, selector: { matchLabels: { app: 'cache' } } };
    await create('/apis/policy/v1/namespaces/default/poddisruptionbudgets', { metadata: { name: 'strict' }, spec });

    const pods = await podsOnNodes(client, ['cp2']);
    expect(emptyDirsOf(pods[0])).toMatchObject({ others: ['data'], node: 'cp2' });
    expect(podRisksOf(pods)).toEqual({
      barePods: ['default/cache'],
      storageDaemons: [],
      storagePods: [],
    });
    await expect
      .poll(async () => (await readBudgets(client, { isOnlyNode: false }))(pods[0]), PATIENT)
      .toMatchObject({ kind: 'impossible', budgets: [{ name: 'default/strict' }] });
  });
});
