import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { eventually, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, type ManagementCluster, startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';
import { directoryRun } from './directory-run.ts';

// The timeout exceeds the sum of a test's waits, so that a failing test can report its state and stop its processes.
vi.setConfig({ testTimeout: 1_200_000 });

describeReal('a controller replica that takes over', { tools: MANAGEMENT_TOOLS }, () => {
  let server: ManagementCluster;
  beforeAll(async () => {
    server = await startManagementCluster();
  });
  afterAll(() => server?.[Symbol.asyncDispose]());

  it.concurrent('finishes a rotation with an evacuation hook after a crash just before the first reboot', async () => {
    await using lab = await startManagedLab(server, { controlPlanes: 3, workers: 0 });
    const flags = ['-n', lab.store.namespace, '--reboot-retry', '45s', '--allow-evacuation-hook', '/usr/bin/true'];
    const start = () => startReplica(server.kubeconfig, flags, { ICHOR_FAILPOINT: 'before-first-reboot' });
    await using first = await start();
    await lab.apply('rotate', { caRotation: { targets: ['etcd'] }, evacuationHook: '/usr/bin/true' });

    expect(await first.exitCode).toBe(137);
    await lab.until('rotate', { caRotation: { etcdRebootBootID: expect.any(String), etcdRestarted: [] } });
    await using _second = await start();
    await lab.until('rotate', { stage: 'Dropping' });
    await lab.until('rotate', { phase: 'Completed' });

    const done = (await lab.store.readAudit()).entries
      .filter(({ phase }) => phase === 'after')
      .map(({ effect }) => effect);
    expect(done.filter((effect) => effect === 'reboot')).toHaveLength(6);
    expect(done).toContain('evacuate');
  });

  it.concurrent('never rolls back a rotation that the CLI finished while the controller was down', async () => {
    await using lab = await startManagedLab(server);
    const start = () => startReplica(server.kubeconfig, ['-n', lab.store.namespace]);
    await using first = await start();
    await lab.apply('rotate');
    const { status } = await lab.until('rotate', { reason: 'AwaitingCredentials' });
    first.child.kill('SIGTERM');
    const directory = await directoryRun(lab.lab.directory);
    await directory.store.writeRecord((await lab.store.readState()).record ?? expect.unreachable());
    await directory.create();
    await directory.run('end');

    await lab.operations.delete('rotate');
    await using _second = await start();
    await lab.untilGone('rotate');

    expect((await lab.store.readState()).bundle.talos.certificate.fingerprint).toBe(
      status.caRotation.certificates[0]?.new,
    );
    await lab.untilCondition('Drifted', 'InSync');
  });

  it.concurrent('is the only one to act, even when the frozen previous leader wakes up', async () => {
    await using lab = await startManagedLab(server);
    const start = (POD_NAME: string) => startReplica(server.kubeconfig, ['-n', lab.store.namespace], { POD_NAME });
    await using frozen = await start('a');
    await lab.apply('rotate');
    await lab.until('rotate', { reason: 'AwaitingCredentials' });
    await using _standby = await start('b');

    frozen.child.kill('SIGSTOP');
    await eventually(async () => expect(await lab.store.leaseHolder()).toMatch(/^b_/));
    const logged = frozen.log().length;
    await lab.acknowledge('rotate');
    frozen.child.kill('SIGCONT');
    await lab.until('rotate', { phase: 'Completed' });

    await eventually(() => expect(frozen.log()).toContain('lost the Lease'));
    expect(frozen.log().slice(logged)).not.toContain('"effect"');
  });
});
