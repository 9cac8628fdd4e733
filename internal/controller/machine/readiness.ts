import { driftOf } from '../../operations/status/drift.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { type Verdict, verdict } from '../conditions.ts';

/** The Ready condition of a node outside a rotation. `staleBoot` is the boot in which etcd loaded an abandoned CA. */
export function machineReadiness(machine: MachineObservation, staleBoot: string | undefined): Verdict {
  const { talos, node } = machine;
  if (!talos.known) return verdict('False', 'Unreachable', talos.message);
  const { etcd } = talos.value.standing;
  if (etcd.stage === 'Foreign') return verdict('False', 'RebootRequired', `etcd CA: ${etcd.why}`);
  const drift = driftOf({ machines: [machine] });
  if (drift.length > 0) return verdict('False', 'ConfigurationDrift', drift.join('; '));
  if (talos.value.bootId === staleBoot) {
    return verdict('False', 'RebootRequired', 'etcd trusts the CA of an abandoned rotation until this node reboots');
  }
  if (!node.known) return verdict('False', 'Unreachable', node.message);
  if (!node.value?.ready)
    return verdict('False', 'NodeNotReady', node.value?.readyMessage ?? 'the Node does not exist');
  return verdict('True', 'Healthy', 'the node is healthy and uses the CAs in the bundle');
}
