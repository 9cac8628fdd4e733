import { type Context, controlPlanes, isKnown, type KnownMachine } from './context.ts';
import { type Act, type Decision, isConfigEffect, machinesOf } from './decision.ts';
import type { MachineObservation } from './observation.ts';

/** Talos kills a container this long after it has sent SIGTERM. */
const STOP_TIMEOUT_MS = 10_000;

/**
 * Adds a stop of the node's kube-apiserver to any decision that is about to end that process, so that the `kubernetes`
 * Service has stopped sending requests to it by then. See docs/adr/0005-a-new-api-server-is-required.md.
 */
export function withStopFirst(context: Context, decision: Decision): Decision {
  if (decision.kind !== 'act') return decision;
  const planes = controlPlanes(context);
  const machine = planes.filter(isKnown).find(({ name }) => machinesOf(decision.effect).includes(name));
  if (machine === undefined || !isServing(machine) || !endsApiServer(decision, machine)) return decision;
  if (!planes.some((other) => other !== machine && isServing(other))) return decision;
  const { apiServers: [container, ...others] = [], shutdownDelayMs = 0 } = machine.talos.value;
  if (container === undefined || others.length > 0) return decision;
  const delayMs = Math.min(shutdownDelayMs, STOP_TIMEOUT_MS);
  return { ...decision, stop: { kind: 'stop-api-server', machine: machine.name, container, delayMs } };
}

/** Whether the user's `shutdown-delay-duration` is longer than a stop allows. Only a running kubelet waits that long. */
export function hasLongShutdownDelay(machine: KnownMachine): boolean {
  return (machine.talos.value.shutdownDelayMs ?? 0) > STOP_TIMEOUT_MS;
}

function isServing({ apiServer }: MachineObservation): boolean {
  return apiServer?.known === true && apiServer.value.ready;
}

function endsApiServer({ effect, mark }: Act, machine: KnownMachine): boolean {
  if (effect.kind === 'reboot') return !hasLongShutdownDelay(machine);
  if (!isConfigEffect(effect) && effect.kind !== 'restart-kubelet') return false;
  const applied = mark?.applied?.find((each) => each.machine === machine.name);
  // Without the pod on record, a container that the kubelet starts again would pass for the new API server.
  if (applied?.apiServerPod === undefined || !machine.talos.value.apiServerPods?.includes(applied.apiServerPod))
    return false;
  // A kubelet that Talos restarts allows no delay at all, so a stop is then the longer one.
  return applied.kubeletStartedAt !== undefined || !hasLongShutdownDelay(machine);
}
