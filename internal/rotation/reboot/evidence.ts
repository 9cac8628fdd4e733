import { type Context, controlPlanes, isKnown } from '../context.ts';
import { type Decision, waitFor } from '../decision.ts';
import { sinceLastChange } from '../hold.ts';
import type { MachineObservation } from '../observation.ts';
import { startedTooEarly } from '../proof.ts';
import { rebootNeedOf } from './need.ts';

/** How long Ichor retries a probe that cannot connect before it falls back to rebooting. */
const PROBE_PATIENCE_MS = 30_000;

/** Whether only a reboot loads this stage's CAs on the node. It may have had that reboot already. */
export function loadsByReboot(context: Context, machine: MachineObservation): boolean {
  const need = rebootNeedOf(context, machine);
  if (need !== 'unless-verified') return need === 'certain';
  // The etcd of a node that came back two stages behind may serve the new certificate without trusting the new CA.
  return !servesNewLeaf(context, machine) || (isKnown(machine) && startedTooEarly(context, machine));
}

/** Waits a limited time for the evidence that spares a control plane its reboot. */
export function gatherEvidence(context: Context): Decision | undefined {
  const first = controlPlanes(context).find(
    (machine) => rebootNeedOf(context, machine) === 'unless-verified' && !servesNewLeaf(context, machine),
  );
  if (first === undefined || sinceLastChange(context) >= PROBE_PATIENCE_MS || context.status.etcdDraining !== undefined)
    return undefined;
  return waitFor({
    reason: 'ProvingMachine',
    message: `${first.name}: waiting for etcd to serve a certificate from the new CA on 2379 and 2380`,
    machines: [first.name],
  });
}

function servesNewLeaf({ material }: Context, { etcdServed }: MachineObservation): boolean {
  const expected = material.etcd?.new.fingerprint;
  return etcdServed?.known === true && etcdServed.value.client === expected && etcdServed.value.peer === expected;
}
