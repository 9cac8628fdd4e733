import { expect, it, onTestFailed } from 'vitest';
import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import { caOf } from '../../../pkg/bundle/index.ts';
import { conditionOf, eventually, type ManagedLab, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';

async function finish({ acknowledge, until, untilCondition, store, operations, secrets }: ManagedLab): Promise<void> {
  await acknowledge('rotate');
  const { status } = await until('rotate', { phase: 'Completed' });
  expect(conditionOf(await operations.get('rotate'), 'Complete')?.status).toBe('True');
  await untilCondition('Ready', 'Healthy');
  await untilCondition('BundleBackupStale', 'BundleChanged');
  const { bundle } = await store.readState();
  for (const { name, new: fingerprint } of status.caRotation.certificates) {
    expect(caOf(bundle, name).certificate.fingerprint).toBe(fingerprint);
  }
  expect(Object.keys((await secrets.get('lab-bundle'))?.data ?? {})).toEqual(['secrets.yaml']);
  await store.markExported((await store.readKeys()).files);
  await untilCondition('BundleBackupStale', 'BackupCurrent');
  await eventually(async () => expect(await store.leaseHolder()).toBeUndefined());
}

describeReal('the controller on a separate API server', { tools: MANAGEMENT_TOOLS }, () => {
  it('rotates two labs at once, through a restart of that server and a replaced pod', async () => {
    await using server = await startManagementCluster();
    await using one = await startManagedLab(server);
    await using two = await startManagedLab(server, { controlPlanes: 3, workers: 1 });
    await using first = await startReplica(server.kubeconfig, ['--settle', '1s']);
    onTestFailed(() => console.log(first.log()));
    await one.apply('rotate', { caRotation: { targets: CA_TARGETS } });
    await two.apply('rotate', { caRotation: undefined });
    await one.until('rotate', { stage: 'Accepting' });
    await server.restart();

    await Promise.all([one, two].map((lab) => lab.until('rotate', { reason: 'AwaitingCredentials' })));
    await eventually(async () => {
      const metrics = await (await first.get('/metrics')).text();
      expect(metrics).toContain('ichor_controller_leases_held 2');
      expect(metrics.match(/^ichor_operation_needs_somebody\{.*\} 1$/gm)).toHaveLength(2);
      expect((await two.store.listMachines()).map((each) => conditionOf(each, 'Ready')?.reason)).toEqual(
        Array(4).fill('CARotationInProgress'),
      );
    });
    await using second = await startReplica(server.kubeconfig, ['--settle', '1s']);
    onTestFailed(() => console.log(second.log()));
    expect([(await second.get('/healthz')).status, (await second.get('/readyz')).status]).toEqual([200, 200]);
    first.child.kill('SIGTERM');
    expect(await first.exitCode).toBe(0);

    await Promise.all([finish(one), finish(two)]);
    expect(first.log() + second.log()).not.toMatch(/PRIVATE KEY|LS0tLS1CRUdJTi/);
  }, 600_000);
});
