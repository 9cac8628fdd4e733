import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { type KubeClient, listPodOwners, mayPredate, type PodObject, parseTime } from '../../../pkg/kube/index.ts';
import { listRunningBackups, readStorageHealth } from '../../../pkg/kube/nodes/storage-health.ts';
import { productTraits } from '../../../pkg/kube/products/table.ts';
import { troubleOf } from '../../../pkg/kube/workloads/pod-trouble.ts';
import { isFinished } from '../../../pkg/kube/workloads/pods.ts';
import { rootCaFinalAt } from '../../rotation/ca/stages/root-ca-bundle.ts';
import { CLOCKS_APART_MS } from '../../rotation/gates/clocks-agree.ts';
import { someNames } from '../../rotation/names.ts';
import type { StorageReading } from '../../rotation/reboot/model.ts';
import { needsStorageReports } from '../../rotation/reboot/reporters.ts';
import { newFaults } from '../../rotation/reboot/storage.ts';
import type { Eviction } from '../../rotation/workloads/model.ts';
import { isUrgent } from '../../rotation/workloads/restart.ts';
import type { ClusterStore } from '../../store/index.ts';
import { ownerText } from './owner.ts';
import type { EvictionProgress, Subject } from './subject.ts';

// Rook's operator and Longhorn's managers report the health of the storage. They serve no data, so Ichor restarts them.

/** Keeps a reporter's pods running while its storage is degraded or a backup runs. */
export async function heldByStorage(
  { client, object, operation }: Subject,
  evict: Eviction | undefined,
): Promise<EvictionProgress | undefined> {
  const { labels = {} } = object.spec.template.metadata ?? {};
  if (!productTraits({ labels }).reportsStorage || operation === undefined) return undefined;
  const { spec, status } = operation;
  const { storageFaults, rootCaBundle } = status.caRotation;
  // Without the root CA bundle it has lost the API by now, and its report cannot change until it restarts.
  const lacksBundle = rootCaBundle === undefined || spec.rootCaBundle === 'Skip';
  const isCutOff = status.stage === 'Issuing' && rootCaFinalAt(operation) !== undefined && lacksBundle;
  if (isCutOff || spec.ignoreStorage?.includes('all')) return undefined;
  const faults = (await readStorageHealth(client))
    .flatMap((system) => (system.reporter === labels.app ? system.faults : []))
    .filter(({ isMinor }) => !isMinor);
  const worse = newFaults(faults, storageFaults ?? (needsStorageReports(operation) ? faults : []), spec);
  if (worse.length > 0) {
    const message = someNames(
      worse.map(({ text }) => text),
      3,
    );
    // A fault that follows a reboot or an eviction is expected to pass.
    return storageFaults !== undefined || (evict && !evict.isFirst) ? { restart: { message } } : { heldBy: message };
  }
  // A leak response cannot leave a reporter that its reboots need, and a backup may take hours.
  if (isUrgent(operation) && needsStorageReports(operation)) return undefined;
  const backups = await listRunningBackups(client, labels.app);
  return backups.length > 0 ? { heldBy: `a Longhorn backup is running: ${someNames(backups, 3)}` } : undefined;
}

/** Reads the storage's health, and names each reporter that still runs from before the last new Kubernetes CA. */
export async function readStorageReports(
  client: KubeClient,
  { spec }: TalosOperation,
  store: Pick<ClusterStore, 'listOperations'>,
): Promise<StorageReading[]> {
  const systems = await readStorageHealth(client);
  const [last] = (systems.length > 0 ? await store.listOperations() : [])
    .map((each) => ({ ...each.status.caRotation, changedAt: Date.parse(rootCaFinalAt(each) ?? '') }))
    .filter((each) => !Number.isNaN(each.changedAt))
    .sort((a, b) => b.changedAt - a.changedAt);
  if (!last?.staleWorkloads?.total) return systems;
  const { staleWorkloads, stalePodCutoff, workloads = [], changedAt } = last;
  const left = staleWorkloads.owners.filter(
    (owner) => !workloads.some((each) => each.owner === owner && each.outcome === 'Working'),
  );
  const newestOldAt = stalePodCutoff && Date.parse(stalePodCutoff.createdAt);
  const reports = systems.map(async (system) => {
    const readyTimes: number[] = [];
    const old = await listPodOwners(client, { labelSelector: `app=${system.reporter}` }, (pod) => {
      if (isFinished(pod) || spec.excludeNodes?.includes(pod.spec.nodeName ?? '')) return false;
      readyTimes.push(readySince(pod));
      return mayPredate(pod, changedAt, CLOCKS_APART_MS, newestOldAt);
    });
    const cutOff = old.map(ownerText).find((owner) => left.includes(owner));
    // The frozen report outlives the old pods, until the new ones have caught up.
    const wasLeft = left.some((owner) => owner.endsWith(`/${system.reporter}`));
    return { ...system, cutOff, ...(wasLeft && { reportingSince: Math.max(...readyTimes) }) };
  });
  return await Promise.all(reports);
}

function readySince(pod: PodObject): number {
  if (troubleOf(pod) !== undefined) return Infinity;
  return parseTime(pod.status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime) ?? 0;
}
