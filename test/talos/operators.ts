import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  createKubeClient,
  fromKubeconfig,
  isKubeError,
  type KubeClient,
  type KubeObject,
  listSigningRequests,
  type NodeObject,
} from '../../pkg/kube/index.ts';

// Stand-ins for operators that people run in their clusters. They run on this host, because the test cluster has no
// images of the real ones.

/** One reconcile. It is repeated after any error. */
export type Operator = (client: KubeClient) => Promise<void>;

/** Runs an operator every two seconds until it is disposed of. The kubeconfig is read each time, and may not exist yet. */
export function runOperator(kubeconfigFile: () => string, operator: Operator): AsyncDisposable {
  const stop = new AbortController();
  async function reconcile(): Promise<void> {
    const client = createKubeClient(await fromKubeconfig(await readFile(kubeconfigFile(), 'utf8')));
    await operator(client).finally(() => client.close());
  }
  const running = (async () => {
    while (!stop.signal.aborted) await Promise.allSettled([reconcile(), sleep(2_000)]);
  })();
  return {
    async [Symbol.asyncDispose]() {
      stop.abort();
      await running;
    },
  };
}

/** Approves every request for a kubelet serving certificate. */
export const csrApprover: Operator = async (client) => {
  for (const { name, signer, state } of await listSigningRequests(client)) {
    if (signer !== 'kubernetes.io/kubelet-serving' || state !== 'pending') continue;
    await client.request({
      method: 'PATCH',
      path: `/apis/certificates.k8s.io/v1/certificatesigningrequests/${name}/approval`,
      body: { status: { conditions: [{ type: 'Approved', status: 'True', reason: 'TestApprover' }] } },
      contentType: 'application/merge-patch+json',
      doing: `approve ${name}`,
    });
  }
};

const GROUP = 'test.ichor.dev';

/** The CRD of the custom resource that owns the pod which `storageOperator` creates. */
export const STORAGE_CRD: object = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: `instancemanagers.${GROUP}` },
  spec: {
    group: GROUP,
    scope: 'Namespaced',
    names: { kind: 'InstanceManager', plural: 'instancemanagers' },
    versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }],
  },
};

/** The name of the storage operator's pod and of its PodDisruptionBudget. */
export const STORAGE_NAME = 'instance-manager';

/** How long the storage operator keeps its PodDisruptionBudget after a cordon, so that a drain is refused first. */
const LIFT_AFTER_MS = 8_000;

/**
 * Imitates Longhorn: keeps a pod on a node, under a PodDisruptionBudget that allows no eviction. It deletes the budget
 * once the node is cordoned, and restores the pod and the budget after the uncordon.
 */
export function storageOperator(namespace: string, node: string, onLift: () => void): Operator {
  const labels = { 'longhorn.io/component': 'instance-manager' };
  const metadata = { name: STORAGE_NAME, labels };
  const budgets = `/apis/policy/v1/namespaces/${namespace}/poddisruptionbudgets`;
  const managers = `/apis/${GROUP}/v1/namespaces/${namespace}/instancemanagers`;
  const kind = { apiVersion: `${GROUP}/v1`, kind: 'InstanceManager' };
  let cordonedAt: number | undefined;
  return async (client) => {
    const { spec } = await client.request<NodeObject>({ method: 'GET', path: `/api/v1/nodes/${node}`, doing: 'read' });
    cordonedAt = spec.unschedulable ? (cordonedAt ?? Date.now()) : undefined;
    if (cordonedAt !== undefined) {
      if (Date.now() - cordonedAt < LIFT_AFTER_MS) return;
      await client.request({ method: 'DELETE', path: `${budgets}/${STORAGE_NAME}`, doing: 'lift the budget' });
      onLift();
      return;
    }
    const { uid } = (await ensure(client, managers, { ...kind, metadata })).metadata;
    await ensure(client, budgets, { metadata, spec: { minAvailable: 1, selector: { matchLabels: labels } } });
    await ensure(client, `/api/v1/namespaces/${namespace}/pods`, {
      metadata: { ...metadata, ownerReferences: [{ ...kind, name: STORAGE_NAME, uid, controller: true }] },
      spec: {
        nodeName: node,
        containers: [{ name: 'web', image: 'ichor/web:1' }],
      },
    });
  };
}

async function ensure(client: KubeClient, path: string, body: object): Promise<KubeObject> {
  try {
    return await client.request({ method: 'GET', path: `${path}/${STORAGE_NAME}`, doing: `read in ${path}` });
  } catch (error) {
    if (!isKubeError(error, 'not-found')) throw error;
    return client.request({ method: 'POST', path, body, contentType: 'application/json', doing: `create in ${path}` });
  }
}
