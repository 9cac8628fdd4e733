import type { SecretDriftReport } from '../../engine/observe/secret-drift.ts';
import { driftOf } from '../../operations/status/drift.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { type Verdict, verdict } from '../conditions.ts';

const STALE_ETCD = 'etcd may trust an aborted or retired CA until this node reboots';

/** What the status has found about the nodes. */
export interface NodeFindings {
  /** How the nodes' keys and join secrets differ from the bundle. */
  readonly secrets?: SecretDriftReport;
  /** The nodes that `ichor config apply` would reboot. */
  readonly rebootRequired?: readonly string[];
  /** The fault of each control plane whose etcd member or API server is unhealthy. */
  readonly unhealthy?: ReadonlyMap<string, string>;
}

/** The Ready condition of a node outside a rotation. */
export function machineReadiness(
  machine: MachineObservation,
  { rebootRequired, secrets, unhealthy }: NodeFindings,
): Verdict {
  const { talos } = machine;
  if (!talos.known) return verdict('False', 'Unreachable', talos.message);
  const own = (secrets?.drift ?? []).filter((each) => each.machine === machine.name);
  const drift = [...driftOf({ machines: [machine] }), ...own].map(({ line }) => line);
  if (rebootRequired?.includes(machine.name))
    return verdict('False', 'RebootRequired', [STALE_ETCD, ...drift].join('; '));
  if (drift.length > 0) return verdict('False', 'ConfigurationDrift', drift.join('; '));
  const unread = secrets?.unread.get(machine.name);
  if (unread !== undefined) return verdict('False', 'Unreachable', unread);
  const health = machineHealth(machine, unhealthy);
  if (health.status !== 'True') return health;
  return verdict('True', 'Healthy', 'the node is healthy and uses the secrets in the bundle');
}

/** The Healthy condition of a node. It ignores drift, so it also applies during a rotation. */
export function machineHealth(
  { name, talos, node }: MachineObservation,
  unhealthy: NodeFindings['unhealthy'],
): Verdict {
  if (!talos.known) return verdict('False', 'Unreachable', talos.message);
  if (!node.known) return verdict('False', 'Unreachable', node.message);
  if (!node.value?.ready)
    return verdict('False', 'NodeNotReady', node.value?.readyMessage ?? 'the Node does not exist');
  // This reason comes last, because a policy takes it to mean that nothing else is wrong.
  const fault = unhealthy?.get(name);
  if (fault !== undefined) return verdict('False', 'ControlPlaneUnhealthy', fault);
  return verdict('True', 'Healthy', 'the Talos API answers and the Node is Ready');
}
