import type { Reason } from '../../api/v1alpha1/index.ts';
import { type Context, isKnown, type KnownMachine } from './context.ts';
import { type Decision, isConfigEffect, machinesOf } from './decision.ts';
import type { MachineObservation, Observation } from './observation.ts';
import { awaitsRestart, unrendered } from './proof.ts';
import { USERS_TURN } from './remedies/index.ts';
import { isServing } from './restart.ts';

/** What can end a wait, besides time and the user. See docs/adr/0010-a-wait-looks-at-one-machine.md. */
export interface Awaited {
  readonly machines: readonly string[];
  /** Whether an object in Kubernetes can end it. */
  readonly kubernetes: boolean;
}

/** The waits that no node's Talos API can end, except that of a node in a reboot. */
const FOR_KUBERNETES: ReadonlySet<Reason> = new Set<Reason>([
  'AwaitingClients',
  'AwaitingStorage',
  'CompactingEtcd',
  'ControlPlanePodNotReady',
  'DrainingControlPlane',
  'PublishingRootCA',
  'PublishingRootCABundle',
  'RebootingEtcd',
  'RenewingTalosAccess',
  'ResettingAuthentication',
  'RestartingWorkloads',
  'SettlingAggregator',
]);

/** What the operation waits for after this decision, or `undefined` if the whole cluster must be read next. */
export function awaitedAfter(decision: Decision, { operation }: Pick<Observation, 'operation'>): Awaited | undefined {
  if (decision.kind === 'act') {
    const { effect } = decision;
    const restarts = isConfigEffect(effect) || effect.kind === 'restart-kubelet' || effect.kind === 'reboot';
    return restarts ? { machines: machinesOf(effect), kubernetes: false } : undefined;
  }
  if (decision.kind !== 'wait') return undefined;
  if (USERS_TURN.has(decision.reason)) return { machines: [], kubernetes: false };
  if (decision.watch !== undefined) return { machines: decision.watch, kubernetes: false };
  if (!FOR_KUBERNETES.has(decision.reason)) return undefined;
  const { etcdRebooting } = operation.status.caRotation;
  return { machines: etcdRebooting === undefined ? [] : [etcdRebooting], kubernetes: true };
}

/** Whether Talos has saved and rendered the node's config, and only its processes have yet to stop or start. */
export function isRestarting(context: Context, machine: MachineObservation): machine is KnownMachine {
  if (!isKnown(machine)) return false;
  const {
    bootId,
    configDigest,
    keptDigest = configDigest,
    kubelet,
    etcdService,
    etcd,
    apiServers,
  } = machine.talos.value;
  const { etcdRebooting, etcdRebootBootID, virtualIpMove } = context.status;
  if (etcdRebooting === machine.name && etcdRebootBootID === bootId) return true;
  if (virtualIpMove !== undefined || machine.talos.value.etcdRestart?.isDue) return false;
  if (keptDigest !== configDigest || unrendered(context, machine) !== undefined) return false;
  if (etcdService?.healthy && !(etcd?.known && etcd.value.leaderId !== undefined)) return false;
  const lacksApiServer = apiServers !== undefined && (apiServers.length !== 1 || !isServing(machine));
  return !kubelet.healthy || lacksApiServer || awaitsRestart(context, machine);
}
