import { copyFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { secretsInBundle, secretsInConfig } from '../../../internal/engine/leaks/held.ts';
import { hasBootstrapSecret } from '../../../internal/simulator/bootstrap-tokens.ts';
import { openBundle } from '../../../pkg/bundle/index.ts';
import { readJoinSecrets } from '../../../pkg/machineconfig/index.ts';
import { anEmptyFolder } from './ca-cluster.ts';
import { exited } from './cli-cluster.ts';

export const UNATTENDED = '--yes --follow --settle 1s';

/** Runs a rotation until nodes have got this many configs and `laterMs` have passed. */
export async function stopAfterApplies(cluster, line: string, applies: number, laterMs = 0): Promise<void> {
  let [seen, count, stopAt] = [cluster.configs(), 0, Number.POSITIVE_INFINITY];
  const run = await cluster.run(`${line} ${UNATTENDED}`, () => {
    const now = cluster.configs();
    count += now.filter((config, index) => config !== seen[index]).length;
    seen = now;
    if (count >= applies) stopAt = Math.min(stopAt, cluster.world.clock.now() + laterMs);
    return cluster.world.clock.now() >= stopAt;
  });
  exited(run, 'detached');
}

/** Deletes a directory except for its talosconfig, and imports the cluster into a new one. */
export async function importAfterLoss(cluster, lost: string = cluster.path) {
  const path = anEmptyFolder();
  const talosconfig = join(anEmptyFolder(), 'talosconfig');
  copyFileSync(join(lost, 'talosconfig'), talosconfig);
  rmSync(lost, { recursive: true });
  await cluster.sleep(120_000);
  const output = exited(await cluster.run(`cluster import --dir ${path} --talosconfig ${talosconfig}`));
  return { path, advised: /^ {2}ichor (.*)$/m.exec(output)?.[1] ?? expect.unreachable(output) };
}

/** Follows the advice of the import, and checks that the nodes then hold the new bundle and nothing else. */
export async function expectRecovery(cluster, { path, advised }): Promise<void> {
  const before = cluster.configs();

  const run = await cluster.run(`${advised} ${UNATTENDED}`);

  expect(run.code, run.stdout.slice(-3_000) + run.stderr).toBe(0);
  const { bundle } = await openBundle(readFileSync(join(path, 'secrets.yaml')), { path });
  const expected = secretsInBundle(bundle).map(({ fingerprint }) => fingerprint);
  for (const { name, config } of cluster.world.machines())
    expect(secretsInConfig(config, name).filter(({ fingerprint }) => !expected.includes(fingerprint))).toEqual([]);
  for (const token of before.map((config) => readJoinSecrets(config, 'before').bootstrapToken.expose()))
    expect(hasBootstrapSecret(cluster.world, token)).toBe(token === bundle.bootstrapToken.expose());
  expect(cluster.world.machines().filter(({ node }) => node.unschedulable)).toEqual([]);
  expect(existsSync(join(path, 'documents', 'lost-rotation.yaml'))).toBe(false);
  exited(await cluster.run(`cluster status --check --expiry-days 0 --dir ${path}`));
}
