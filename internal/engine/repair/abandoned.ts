import { rolloutOf } from '../../../api/v1alpha1/index.ts';
import { readRepairRecord, writeRepairRecord } from '../../store/index.ts';
import type { Actor } from '../act/actor.ts';

/**
 * Records the control planes' boot IDs when an etcd CA rotation is aborted. Their etcd may have loaded the abandoned
 * CA, so `ichor config apply` must reboot them, unless Talos has restarted it with the CAs of its config. Idempotent.
 */
export async function rememberAbandoned({ ports, observed }: Actor): Promise<void> {
  const { operation, machines } = observed.observation;
  if (operation.status.stage === 'Pending' || !operation.status.caRotation.targets.includes('etcd')) return;
  const { applied } = rolloutOf(operation.status);
  // A node that cannot be read may still be in the boot in which it got its last config.
  const boots = machines
    .filter(({ role, talos }) => role !== 'worker' && !(talos.known && talos.value.etcdRestart?.isConfirmed))
    .flatMap(({ name, talos }) =>
      talos.known ? talos.value.bootId : (applied.find(({ machine }) => machine === name)?.bootID ?? []),
    );
  const record = await readRepairRecord(ports.store);
  await writeRepairRecord(ports.store, {
    ...record,
    rebootRequired: [...new Set([...record.rebootRequired, ...boots])],
  });
}
