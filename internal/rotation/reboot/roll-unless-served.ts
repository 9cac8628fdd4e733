import { anyTarget, type Context, controlPlanes, isKnown } from '../context.ts';
import { type Decision, waitFor } from '../decision.ts';
import { sinceLastChange } from '../hold.ts';
import type { MachineObservation } from '../observation.ts';
import { startedTooEarly } from '../proof.ts';
import { rollOf } from './roll.ts';

/** How long Ichor retries a probe that cannot connect before it falls back to rebooting. */
const PROBE_PATIENCE_MS = 30_000;

/**
 * In Issuing, reboots only the control planes that are not seen to serve the new certificate on 2379 and 2380. A
 * running etcd loads it at the next handshake (docs/reference/talos-observed.md).
 */
export function rollUnlessServed(context: Context): Decision | undefined {
  if (!anyTarget(context, (target) => target.rolled)) return rollOf(context, []);
  const machines = controlPlanes(context);
  const first = machines.find((machine) => !servesNewLeaf(context, machine));
  if (
    first !== undefined &&
    sinceLastChange(context) < PROBE_PATIENCE_MS &&
    context.status.etcdDraining === undefined
  ) {
    return waitFor({
      reason: 'ProvingMachine',
      message: `${first.name}: waiting for etcd to serve a certificate from the new CA on 2379 and 2380`,
      machines: [first.name],
    });
  }
  return rollOf(
    context,
    machines.filter((machine) => !servesNewLeaf(context, machine) || trustsTooLittle(context, machine)),
  );
}

/**
 * Whether the node came back two stages behind and has not rebooted since. Its etcd may then serve the new certificate
 * without trusting the new CA.
 */
function trustsTooLittle(context: Context, machine: MachineObservation): boolean {
  return isKnown(machine) && startedTooEarly(context, machine);
}

function servesNewLeaf(context: Context, machine: MachineObservation): boolean {
  const served = machine.etcdServed;
  if (served?.known !== true) return false;
  return context.targets
    .filter((target) => target.rolled)
    .every((target) => {
      const expected = context.material[target.name]?.new.fingerprint;
      return served.value.client === expected && served.value.peer === expected;
    });
}
