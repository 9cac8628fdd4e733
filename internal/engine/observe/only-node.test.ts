import { expect, it } from 'vitest';
import { clientOf, replicasOf } from '../../../test/builders/replicas.ts';
import { ago, anObservation, NOW } from '../../../test/builders/rotation.ts';
import { clearance } from '../../rotation/reboot/clearance.ts';
import { contextOf } from '../../rotation/tracks.ts';
import { readRebootWorkloads } from './reboot.ts';

it.each([
  ['waits for a workload that is starting', 's1', 299, {}, 'wait'],
  ['gives up after five minutes', 's1', 300, {}, undefined],
  ['reboots once the workload is back', 'R1 u1', 10, {}, undefined],
  ['does not wait for a skipped workload', 's1', 10, { skipWorkloads: ['default/db'] }, undefined],
  ['does not wait after a leak', 's1', 10, { rotation: { compromised: true } }, undefined],
])('before its second reboot, a single node %s', async (_what, layout, seconds, spec, kind) => {
  const [machine] = anObservation().machines;
  const status = {
    etcdRebootEndedAt: ago(seconds),
    nextReboot: { machine: 'cp1', bootID: machine.talos.value.bootId, since: ago(1) },
    workloads: [{ owner: 'default/StatefulSet/db', action: 'Drained', readyBefore: 1 }],
  };
  const { operation, ...rest } = anObservation({ stage: 'Dropping', targets: ['etcd'], machines: [machine], status });
  const client = clientOf(replicasOf('db', layout));
  const value = await readRebootWorkloads(client, 'cp1', status, { now: NOW, isOnlyNode: true });
  const context = contextOf({
    ...rest,
    operation: { ...operation, spec: { ...operation.spec, ...spec } },
    reboot: { workloads: { known: true, value } },
  });

  expect(clearance(context, machine)?.kind).toBe(kind);
});
