import type { SecretDriftReport } from '../../engine/observe/secret-drift.ts';
import { driftOf } from '../../operations/status/drift.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { type Verdict, verdict } from '../conditions.ts';

/**
 * The Ready condition of a node outside a rotation. `staleBoots` are the IDs of the boots in which etcd loaded the CA
 * of a rotation that was then aborted.
 */
export function machineReadiness(
  machine: MachineObservation,
  staleBoots: readonly string[],
  secrets?: SecretDriftReport,
): Verdict {
  const { talos } = machine;
  if (!talos.known) return verdict('False', 'Unreachable', talos.message);
  const { etcd } = talos.value.standing;
  if (etcd.stage === 'Foreign') return verdict('False', 'RebootRequired', `etcd CA: ${etcd.why}`);
  const own = (secrets?.drift ?? []).filter((each) => each.machine === machine.name);
  const drift = [...driftOf({ machines: [machine] }), ...own].map(({ line }) => line);
  if (drift.length > 0) return verdict('False', 'ConfigurationDrift', drift.join('; '));
  if (staleBoots.includes(talos.value.bootId)) {
    return verdict('False', 'RebootRequired', 'etcd trusts the CA of an aborted rotation until this node reboots');
  }
  const unread = secrets?.unread.get(machine.name);
  if (unread !== undefined) return verdict('False', 'Unreachable', unread);
  const health = machineHealth(machine);
  if (health.status !== 'True') return health;
  return verdict('True', 'Healthy', 'the node is healthy and uses the secrets in the bundle');
}

/** The Healthy condition of a node. It ignores drift, so it also applies during a rotation. */
export function machineHealth({ talos, node }: MachineObservation): Verdict {
  if (!talos.known) return verdict('False', 'Unreachable', talos.message);
  if (!node.known) return verdict('False', 'Unreachable', node.message);
  if (!node.value?.ready)
    return verdict('False', 'NodeNotReady', node.value?.readyMessage ?? 'the Node does not exist');
  return verdict('True', 'Healthy', 'the Talos API answers and the Node is Ready');
}
