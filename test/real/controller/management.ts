import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { crdOf } from '../../../api/generate/crd.ts';
import { DEFINITIONS } from '../../../api/generate/files.ts';
import { connectManagement, type Management, objectsOf, withRetry } from '../../../internal/store/kubernetes/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { type ControlPlane, kubeconfigOf, startControlPlane } from '../../integration/kube/control-plane.ts';

export const MANAGEMENT_TOOLS = ['etcd', 'kube-apiserver'] as const;

/** A real API server with Ichor's CRDs. */
export interface ManagementCluster extends AsyncDisposable {
  readonly plane: ControlPlane;
  /** Path of an administrator's kubeconfig. */
  readonly kubeconfig: string;
  readonly management: Management;
  /** An administrator's client that waits out restarts. */
  readonly client: KubeClient;
  /** Creates a namespace and returns its name. */
  newNamespace(): Promise<string>;
  /** Kills the API server and starts it again on the same port. */
  restart(whileDown?: () => Promise<unknown>): Promise<void>;
}

export async function startManagementCluster(): Promise<ManagementCluster> {
  await using stack = new AsyncDisposableStack();
  const plane = stack.use(await startControlPlane({ apiServers: 0 }));
  let server = await plane.addApiServer();
  const kubeconfig = join(plane.directory, 'admin.kubeconfig');
  await writeFile(kubeconfig, kubeconfigOf(server.url, plane.kubernetesCa, plane.admin), { mode: 0o600 });
  const management = stack.use(await connectManagement({ kubeconfig, env: {} }));
  const client = withRetry(management.client, { clock: createSystemClock(), windowMs: 120_000 });
  const crds = objectsOf(client, {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    plural: 'customresourcedefinitions',
  });
  for (const definition of DEFINITIONS)
    await crds.create(`${definition.plural}.ichor.maesh.dev`, { ...crdOf(definition) });
  await Promise.all(DEFINITIONS.map((definition) => objectsOf(client, definition).list()));
  const started = stack.move();
  let namespaces = 0;
  return {
    ...{ plane, kubeconfig, management, client },
    async newNamespace() {
      const name = `test-${++namespaces}`;
      await objectsOf(client, { apiVersion: 'v1', kind: 'Namespace', plural: 'namespaces' }).create(name, {});
      return name;
    },
    async restart(whileDown) {
      await server.process.stop('SIGKILL');
      await whileDown?.();
      server = await plane.addApiServer([], Number(new URL(server.url).port));
    },
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  };
}
