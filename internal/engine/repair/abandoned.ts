import { isKnown } from '../../rotation/context.ts';
import { readRepairRecord, writeRepairRecord } from '../../store/index.ts';
import type { Actor } from '../act/actor.ts';

/**
 * Records what an abandoned rotation may leave behind, so that `ichor config apply` can remove it after the operation
 * is gone: its CAs on a node that was unreachable, and its etcd CA in the members that are running. Idempotent.
 */
export async function rememberAbandoned({ ports, observed }: Actor): Promise<void> {
  const { operation, machines } = observed.observation;
  const { certificates, targets } = operation.status.caRotation;
  if (operation.status.stage === 'Pending') return;
  // A CA that the owner had the nodes accept is not a leftover.
  const added = certificates.filter(({ name }) => observed.state.record?.acceptedBy?.[name] === undefined);
  const record = await readRepairRecord(ports.store);
  const planes = targets.includes('etcd') ? machines.filter(isKnown).filter(({ role }) => role === 'controlplane') : [];
  await writeRepairRecord(ports.store, {
    ...record,
    abandoned: [...new Set([...record.abandoned, ...added.map((each) => each.new)])],
    rebootRequired: [...new Set([...record.rebootRequired, ...planes.map(({ talos }) => talos.value.bootId)])],
  });
}
