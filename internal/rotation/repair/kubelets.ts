import { type Context, isKnown, type KnownMachine } from '../context.ts';
import { act, type Decision } from '../decision.ts';
import { apiServersReady } from '../gates/api-servers-ready.ts';
import { reportsEarlierBoot } from '../gates/nodes-ready.ts';
import { hold } from '../hold.ts';
import { changesEncryption } from '../keys/targets.ts';
import { describeRevoked } from './drift.ts';
import { showsRestore } from './leftovers.ts';
import { type RepairRecord, repairOf, type Seen } from './model.ts';

/** What is wrong with a kubelet that kept running through a restore of etcd. */
export const STALE_VIEW = 'still has its view from before etcd was restored';

/**
 * The last restore of etcd, with the kubelets that still run from before it. A restore sets the revision back, so their
 * watches receive nothing: they keep deleted pods and start no new ones. The list is stored, because the repair removes
 * the signs of the restore.
 */
export function lastRestore(seen: Seen): RepairRecord['restore'] {
  const { restore } = repairOf(seen).record;
  const workers = workersOf(seen);
  const etcdStartedAt = etcdStart(seen);
  if (etcdStartedAt !== undefined && etcdStartedAt !== restore?.etcdStartedAt) {
    const older = workers.filter(({ talos }) => (talos.value.kubelet.startedAt ?? 0) < etcdStartedAt);
    if (older.some(reportsEarlierBoot) || (older.length > 0 && hasOnlyLeftovers(seen)))
      return { etcdStartedAt, kubelets: older.map(kubeletId) };
  }
  const isRestarted = (id: string): boolean =>
    workers.some((node) => id.startsWith(`${node.talos.value.bootId} `) && id !== kubeletId(node));
  return restore && { ...restore, kubelets: restore.kubelets.filter((id) => !isRestarted(id)) };
}

/** The workers whose kubelet has not restarted since etcd was restored. */
export function staleKubelets(seen: Seen): KnownMachine[] {
  const stale = new Set(lastRestore(seen)?.kubelets);
  return workersOf(seen).filter((node) => stale.has(kubeletId(node)));
}

/** Restarts the stale kubelets one at a time. The pods that the API still has keep running. */
export function refreshKubelets(context: Context): Decision | undefined {
  const stale = staleKubelets(context);
  const [node] = stale;
  if (node === undefined || apiServersReady(context) !== undefined) return undefined;
  const starting = context.observation.machines
    .filter(isKnown)
    .find((each) => !each.talos.value.kubelet.healthy && !stale.includes(each));
  if (starting !== undefined)
    return hold(context, {
      reason: 'NodeNotReady',
      message: `the kubelet of ${starting.name} is not healthy`,
      subject: { node: starting.name },
    });
  const message = `${node.name}: restarting the kubelet, which ${STALE_VIEW}. Afterwards, restart kube-proxy, DNS and the CNI yourself`;
  return act({ kind: 'restart-kubelet', machine: node.name }, 'RestartingKubelet', message);
}

/** When the longest-running etcd member started, if that is known for all of them. */
function etcdStart({ observation }: Seen): number | undefined {
  const starts = observation.machines
    .filter(({ role }) => role === 'controlplane')
    .map(({ talos }) => (talos.known ? talos.value.etcdService?.startedAt : undefined));
  return starts.length > 0 && starts.every((time) => time !== undefined) ? Math.min(...starts) : undefined;
}

/** Whether Kubernetes holds old secrets that a control plane's old config does not explain. */
function hasOnlyLeftovers(seen: Seen): boolean {
  const { machines, operation } = seen.observation;
  const { secrets, withOldKeys = [] } = repairOf(seen);
  const planes = machines.filter(({ role }) => role === 'controlplane').map(({ name }) => name);
  const drifted = [
    ...describeRevoked(seen),
    ...secrets.filter(({ target }) => !changesEncryption([target])),
    ...(operation.status.repair?.restored ?? []),
  ];
  const isAlike = withOldKeys.length === 0 || withOldKeys.length === planes.length;
  return showsRestore(seen) && isAlike && drifted.every(({ machine }) => isWorker(seen, machine));
}

function isWorker({ observation }: Seen, name: string | undefined): boolean {
  return observation.machines.some((each) => each.name === name && each.role === 'worker');
}

function workersOf({ observation }: Seen): KnownMachine[] {
  return observation.machines
    .filter(isKnown)
    .filter(({ role, talos }) => role === 'worker' && talos.value.kubelet.running);
}

/** Identifies one run of a kubelet. */
function kubeletId({ talos: { value } }: KnownMachine): string {
  return `${value.bootId} ${value.kubelet.startedAt ?? 0}`;
}
