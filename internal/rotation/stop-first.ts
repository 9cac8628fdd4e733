import { type Context, controlPlanes, isKnown, type KnownMachine, timestamp, waitedSince } from './context.ts';
import { type Act, act, type Decision, isConfigEffect, machinesOf, PROVING_RECHECK_MS, waitFor } from './decision.ts';
import { hold } from './hold.ts';
import { isServing } from './restart.ts';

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
  const stop = { kind: 'stop-api-server', machine: machine.name, container, delayMs } as const;
  if (machine.talos.value.virtualIp === undefined) return { ...decision, stop };
  // A restart of the kubelet moves the virtual IP, but a stop just before it would come too soon.
  if (decision.effect.kind === 'restart-kubelet') return holdsVirtualIp(machine) ? decision : { ...decision, stop };
  return (
    moveVirtualIp(context, machine) ?? { ...decision, stop, after: { ...decision.after, virtualIpMove: undefined } }
  );
}

/** Talos moves the address within about two seconds. */
const MOVE_MS = 15_000;

/** Talos moves a virtual IP when its holder's kubelet stops, and not when a container does. Ichor asks once. */
function moveVirtualIp(context: Context, machine: KnownMachine): Decision | undefined {
  const { name } = machine;
  const move = context.status.virtualIpMove;
  const about = { reason: 'RestartingKubelet', machines: [name] } as const;
  if (move?.machine === name) {
    if (holdsVirtualIp(machine) && waitedSince(context, move.requestedAt) < MOVE_MS)
      return waitFor({ ...about, message: `${name}: waiting for the virtual IP to move` }, PROVING_RECHECK_MS);
    // The apply records the kubelet that it is to replace.
    if (machine.talos.value.kubelet.running) return undefined;
    return hold(context, { ...about, reason: 'ProvingMachine', message: `${name}: its kubelet is not running` });
  }
  const standsBy = (other: KnownMachine): boolean => other !== machine && other.talos.value.virtualIp !== undefined;
  if (!holdsVirtualIp(machine) || !controlPlanes(context).filter(isKnown).some(standsBy)) return undefined;
  const message = `${name}: restarting the kubelet to move the virtual IP to another control plane`;
  const mark = { virtualIpMove: { machine: name, requestedAt: timestamp(context) } };
  return act({ kind: 'restart-kubelet', machine: name }, about.reason, message, { mark });
}

/** Such a control plane changes last where possible, so that the address moves once in a rollout. */
export function holdsVirtualIp({ talos }: KnownMachine): boolean {
  return talos.value.virtualIp === 'held';
}

/** Whether the user's `shutdown-delay-duration` is longer than a stop allows. Only a running kubelet waits that long. */
export function hasLongShutdownDelay(machine: KnownMachine): boolean {
  return (machine.talos.value.shutdownDelayMs ?? 0) > STOP_TIMEOUT_MS;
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
