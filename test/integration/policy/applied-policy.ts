import { readFile } from 'node:fs/promises';
import { expect, vi } from 'vitest';
import { parse } from 'yaml';
import {
  type PolicyClusterStatus,
  ROTATION_POLICY,
  type RotationPolicy,
} from '../../../api/v1alpha1/resources/index.ts';
import { objectsOf } from '../../../internal/store/kubernetes/index.ts';
import { type CliRun, runInProcess } from '../../builders/cli.ts';
import type { ManagementCluster } from '../../real/controller/management.ts';

/** The RotationPolicy `keys` over one cluster. */
export interface AppliedPolicy {
  read(): Promise<RotationPolicy | undefined>;
  patch(spec: object): Promise<unknown>;
  /** Waits until the cluster's status matches. */
  until(status: object): Promise<PolicyClusterStatus>;
  /** Runs a command in the policy's namespace. */
  ichor(line: string): Promise<CliRun>;
}

/** The spec of a manifest in docs/examples. */
export async function exampleSpec(name: string): Promise<object> {
  const text = await readFile(new URL(`../../../docs/examples/${name}.yaml`, import.meta.url), 'utf8');
  return parse(text.replace('age1...', 'age1mine')).spec;
}

export async function applyPolicy(
  server: ManagementCluster,
  { namespace, name }: { namespace: string; name: string },
  spec: object,
): Promise<AppliedPolicy> {
  const policies = objectsOf<RotationPolicy>(server.client, ROTATION_POLICY, namespace);
  await policies.create('keys', { spec: { ...spec, clusters: { names: [name] } } });
  return {
    read: () => policies.get('keys'),
    patch: (change) => policies.patch('keys', { spec: change }),
    until: (wanted) =>
      vi.waitFor(
        async () => {
          const status = (await policies.get('keys'))?.status;
          expect(status?.clusters[0], JSON.stringify(status)).toMatchObject(wanted);
          return status?.clusters[0] as PolicyClusterStatus;
        },
        { timeout: 600_000, interval: 500 },
      ),
    ichor: (line) =>
      runInProcess([...line.split(' '), '--kubeconfig', server.kubeconfig, '-n', namespace], { now: Date.now() }),
  };
}
