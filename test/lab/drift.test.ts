import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createConnections } from '../../internal/engine/index.ts';
import { type Lab, startLab } from '../../internal/lab/index.ts';
import { type SimMachine, storeConfiguration } from '../../internal/simulator/index.ts';
import { createJoinRotationRecord, writeJoinRotationRecord } from '../../pkg/bundle/index.ts';
import { renderJoinSecrets } from '../../pkg/machineconfig/index.ts';
import { JOIN_TARGETS, newJoinSecrets } from '../../pkg/pki/index.ts';
import { aFolder, runInProcess } from '../builders/cli.ts';
import { describeReal } from '../support/real.ts';

describeReal('drift in keys and join secrets', { loopback: true }, () => {
  const home = aFolder();
  const other = newJoinSecrets(JOIN_TARGETS);
  let lab: Lab;

  beforeAll(async () => {
    const shape = { controlPlanes: 1, workers: 1, talosVersion: '1.14.1', bootSeconds: 0.5 };
    lab = await startLab({ directory: home.path, ...shape });
  });

  afterAll(async () => {
    await lab?.close();
    home[Symbol.dispose]();
  });

  const ichor = (line: string) =>
    runInProcess(line.split(' '), { directory: home.path, now: Date.now(), connections: createConnections({}) });
  const failed = async () => JSON.parse((await ichor('cluster status --check -o json')).stdout).failedChecks;
  const applyPlan = async () => JSON.parse((await ichor('config apply --dry-run -o json')).stdout);

  async function withFile(name: string, change: (text: string) => string, check: () => Promise<void>) {
    const file = join(home.path, name);
    const before = await readFile(file, 'utf8').catch(() => undefined);
    await writeFile(file, change(before ?? ''), { mode: 0o600 });
    await check().finally(() => (before === undefined ? rm(file) : writeFile(file, before)));
  }

  it('blocks `ichor config apply` if the bundle differs from the control planes and may be out of date', async () => {
    const { trustdToken, secretboxEncryptionSecret } = lab.world.bundle;
    expect(await failed()).toEqual([]);
    await withFile(
      'secrets.yaml',
      (text) => text.replace(trustdToken.expose(), 'abcdef.0123456789abcdef'),
      async () => {
        expect((await applyPlan()).blocked).toContain('hold different secrets (talos-token)');
      },
    );
    await withFile(
      'secrets.yaml',
      (text) => text.replace(secretboxEncryptionSecret?.expose() ?? '', btoa('k'.repeat(32))),
      async () => {
        expect(await failed()).toEqual([
          'the control planes and the bundle hold different secrets (etcd-encryption), and Ichor cannot tell which are newer',
          'cp1, etcd-encryption: does not have the current key',
        ]);
        expect((await applyPlan()).blocked).toContain('etcd-encryption');
      },
    );
  });

  it('is reported for a node whose join secrets match neither the bundle nor an unfinished rotation', async () => {
    const worker = lab.world.find('w1') as SimMachine;
    storeConfiguration(lab.world, worker, renderJoinSecrets(worker.config, other), { staged: false });
    const drift = JOIN_TARGETS.map((target) => `w1, ${target}: does not have the bundle's value`);
    expect(await failed()).toEqual(drift);
    expect(await applyPlan()).toMatchObject({ drift });

    const record = writeJoinRotationRecord(createJoinRotationRecord(lab.world.bundle, other));
    await withFile(
      'joinrotation.yaml',
      () => record,
      async () => {
        expect(await failed()).toEqual(['joinrotation.yaml holds an unfinished rotation that has no operation']);
      },
    );
  });
});
