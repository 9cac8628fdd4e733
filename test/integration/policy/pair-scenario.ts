import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFailed } from 'vitest';
import { readKeyring } from '../../../internal/operations/backup/backup-keys.ts';
import { type KubernetesStore, objectsOf, SECRET } from '../../../internal/store/kubernetes/index.ts';
import { eventually } from '../../real/controller/managed-lab.ts';
import type { ManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { sayOnStderr } from '../../support/clock-lines.ts';
import { type AppliedPolicy, applyPolicy, exampleSpec } from './applied-policy.ts';

/** Two registered clusters in different namespaces. The second has the ConfigMap that marks it as the Standby. */
export interface Pair {
  readonly active: KubernetesStore;
  readonly standby: KubernetesStore;
  /** Writes a Secret on the Active, copies its ciphertext, and reads it on the Standby. Returns the name of its key. */
  replicate(name: string): Promise<string>;
}

/**
 * Rotates a pair's encryption key twice, as the guide describes. The two clusters exchange only the output of `ichor
 * seed export`.
 */
export async function runPair(server: ManagementCluster, pair: Pair): Promise<void> {
  const secretsOf = ({ namespace }: KubernetesStore) => objectsOf(server.client, SECRET, namespace);
  const root = { data: { 'root-key': randomBytes(32).toString('base64') } };
  await secretsOf(pair.active).create('derivation-root', root);
  await secretsOf(pair.standby).create('derivation-root', { data: { 'root-key': randomBytes(32).toString('base64') } });
  await using one = await startReplica(server.kubeconfig, ['-n', pair.active.namespace]);
  await using two = await startReplica(server.kubeconfig, ['-n', pair.standby.namespace]);
  onTestFailed(() => console.log(one.log(), two.log()));
  const active = await applyPolicy(server, pair.active, await exampleSpec('policy-pair'));
  const standby = await applyPolicy(server, pair.standby, await exampleSpec('policy-pair'));
  let exchanged = '';

  /** Waits until the seed bundle that `from` exports reports this phase, and imports it into `to`. */
  async function carry(from: AppliedPolicy, to: AppliedPolicy, revision: number, phase: string): Promise<void> {
    await from.until({ pair: { revision, phase } });
    const file = join(server.plane.directory, 'seeds.yaml');
    await eventually(async () => {
      const { stdout } = await from.ichor('seed export keys');
      expect(stdout).toContain(`"revision":${revision},"phase":"${phase}"`);
      exchanged += stdout;
      await writeFile(file, stdout);
    });
    expect(await to.ichor(`seed import keys -f ${file}`)).toMatchObject({ code: 0, stderr: '' });
    sayOnStderr(`revision ${revision} is ${phase} on the ${from === active ? 'Active' : 'Standby'}`);
  }

  // First key rotation: Ichor detects a wrong root key on the Standby, and then the user approves manually.
  await carry(active, standby, 1, 'WaitingApproval');
  expect((await active.ichor('policy approve keys')).stderr).toContain('has not reported');
  await carry(standby, active, 1, 'Failed');
  await active.until({ reason: 'KeyCheckMismatch' });
  expect((await active.ichor('policy approve keys --force')).stderr).toContain('derives a different key');
  await secretsOf(pair.standby).patch('derivation-root', root);
  await carry(standby, active, 1, 'Prepared');
  await eventually(async () =>
    expect((await standby.ichor('policy approve keys')).stderr).toContain('Approve on the Active'),
  );
  await eventually(async () =>
    expect(await active.ichor('policy approve keys --revision 1')).toMatchObject({ code: 0 }),
  );
  await carry(active, standby, 1, 'Active');
  await carry(standby, active, 1, 'Active');
  expect(await pair.replicate('before')).toMatch(/^r1-/);

  // Second key rotation: the approval timer expired long ago, but the Active still waits for the Standby.
  await active.patch({
    etcdEncryption: { interval: '1s', deterministic: { activationPolicy: 'timed-approval', approvalDelay: '1s' } },
  });
  await active.until({ reason: 'StandbyNotPrepared' });
  await active.patch({ etcdEncryption: { interval: '168h' } });
  await carry(active, standby, 2, 'WaitingApproval');
  await standby.until({ pair: { revision: 2, phase: 'Prepared' } });
  expect(await pair.replicate('prepared')).toMatch(/^r1-/);
  await carry(standby, active, 2, 'Prepared');
  await active.until({ revision: 2 });
  expect(await pair.replicate('during')).toMatch(/^r2-/);
  await standby.until({ revision: 1, pair: { phase: 'Prepared' } });
  await carry(active, standby, 2, 'Active');
  await standby.until({ revision: 2 });
  expect(await pair.replicate('after')).toMatch(/^r2-/);

  const keys = [...(await readKeyring(pair.active)).values()].map((key) => key.expose());
  expect(keys).toHaveLength(3);
  for (const key of [...keys, root.data['root-key']]) {
    for (const form of [key, Buffer.from(key, 'base64').toString('hex')]) expect(exchanged).not.toContain(form);
  }
}
