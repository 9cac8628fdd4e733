import { readFile } from 'node:fs/promises';
import { expect } from 'vitest';
import type { TalosCluster } from '../talos/cluster.ts';
import { holdApidConnection, NINE_SECRETS, tryLeakedSecrets, workingSecrets } from './leak-check.ts';

/** Simulates a leak: copies the bundle, checks that all nine secrets work, and opens a connection to the worker. */
export async function leak(cluster: TalosCluster) {
  const bundle = await readFile(cluster.secretsFile, 'utf8');
  const trials = await tryLeakedSecrets(cluster, bundle);
  expect(workingSecrets(trials), JSON.stringify(trials.filter(({ works }) => !works))).toEqual([...NINE_SECRETS]);
  const connection = await holdApidConnection(cluster.workers[0], bundle);
  return {
    /**
     * Checks that no leaked secret works and that the open connection is closed. The test cluster's talosconfig and
     * kubeconfig must hold the new credentials.
     */
    async expectWorthless() {
      const after = await tryLeakedSecrets(cluster, bundle);
      expect(new Set(after.map(({ secret }) => secret))).toEqual(new Set(NINE_SECRETS));
      expect(after.filter(({ works }) => works)).toEqual([]);
      expect(await connection.makesCalls()).toBe(false);
    },
    connection,
  };
}
