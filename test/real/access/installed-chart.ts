import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { API_VERSION } from '../../../api/v1alpha1/index.ts';
import { TALOS_OPERATION } from '../../../api/v1alpha1/resources/index.ts';
import { collectionPath, connectManagement, objectsOf } from '../../../internal/store/kubernetes/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { ROOT } from '../../architecture/sources.ts';
import { output } from '../../support/run.ts';
import { eventually } from '../controller/managed-lab.ts';
import type { ManagementCluster } from '../controller/management.ts';
import { createUser, tokenFor } from '../ui/kubernetes.ts';

/** A service account. */
export interface User {
  readonly name: string;
  readonly token: string;
  readonly client: KubeClient;
  readonly kubeconfig: string;
}

export interface InstalledChart {
  readonly controller: User;
  /** Creates a user with one of the chart's roles, if any, and these further rules. */
  addUser(name: string, role: 'viewer' | 'operator' | undefined, rules?: object[], home?: string): Promise<User>;
}

/** Installs the chart as the release `ichor`, and waits until its policies are enforced. No pod runs. */
export async function installChart(
  server: ManagementCluster,
  namespace: string,
  values: readonly string[] = [],
): Promise<InstalledChart> {
  const set = ['image.repository=none', ...values].flatMap((value) => ['--set', value]);
  const where = ['--kubeconfig', server.kubeconfig, '--namespace', namespace];
  await output('helm', ['install', 'ichor', 'charts/ichor', '--skip-crds', ...where, ...set], { cwd: ROOT });

  async function userOf(name: string, token: string, home = namespace): Promise<User> {
    const url = server.client.server;
    const kubeconfig = join(server.plane.directory, `${home}-${name}.kubeconfig`);
    const cluster = { server: url, 'certificate-authority-data': btoa(server.plane.kubernetesCa.certificate.pem) };
    const config = {
      'current-context': name,
      clusters: [{ name, cluster }],
      users: [{ name, user: { token } }],
      contexts: [{ name, context: { cluster: name, user: name, namespace: home } }],
    };
    await writeFile(kubeconfig, JSON.stringify({ apiVersion: 'v1', kind: 'Config', ...config }), { mode: 0o600 });
    const { client } = await connectManagement({ kubeconfig, env: {} });
    return { name: `system:serviceaccount:${home}:${name}`, token, kubeconfig, client };
  }

  const chart: InstalledChart = {
    controller: await userOf('ichor', await tokenFor(server.client, { namespace, name: 'ichor' })),
    async addUser(name, role, rules = [], home = namespace) {
      const token = await createUser(server.client, { namespace: home, name }, rules);
      const type = { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'RoleBinding', plural: 'rolebindings' };
      if (role !== undefined) {
        await objectsOf(server.client, type, home).create(`${name}-chart`, {
          roleRef: { kind: 'Role', name: `ichor-${role}` },
          subjects: [{ kind: 'ServiceAccount', namespace: home, name }],
        });
      }
      return userOf(name, token, home);
    },
  };
  const { client } = await chart.addUser('probe', 'operator');
  await eventually(() =>
    expect(
      client.request({
        method: 'POST',
        path: collectionPath(TALOS_OPERATION, namespace),
        query: { dryRun: 'All' },
        contentType: 'application/json',
        doing: 'probe the admission policies',
        body: {
          apiVersion: API_VERSION,
          kind: TALOS_OPERATION.kind,
          metadata: { name: 'probe' },
          spec: {
            clusterRef: { name: 'probe' },
            type: 'key-rotation',
            keyRotation: { keyFrom: { document: 'a.yaml' } },
          },
        },
      }),
    ).rejects.toThrow('requires get on secrets'),
  );
  return chart;
}
