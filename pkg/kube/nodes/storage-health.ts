import type { KubeObject } from '../objects.ts';
import type { PRODUCTS } from '../products/table.ts';
import { type KubeClient, pathOf } from '../transport/client.ts';
import { unlessMissing } from '../transport/errors.ts';
import { listIfServed } from '../transport/lists.ts';

/** A Ceph health check that fails, or a Longhorn volume that lacks replicas. */
export interface StorageFault {
  /** `namespace/CHECK` or `namespace/volume`. */
  readonly name: string;
  /** How many daemons, placement groups or replicas are affected; 1 if the fault has no number. */
  readonly count: number;
  readonly text: string;
  /** The volume is detached, so it does not rebuild, and a reboot takes no replica from it. */
  readonly isIdle?: boolean;
  /** Ceph lists the check under HEALTH_OK, so its owner has muted it. Rook does not show that under any other health. */
  readonly isMuted?: boolean;
  /** It costs no redundancy. Many clusters live with such a fault. */
  readonly isMinor?: boolean;
}

/** A CephCluster or a Longhorn installation. */
export interface StorageSystem {
  readonly name: string;
  /** The product that writes its health. */
  readonly reporter: keyof typeof PRODUCTS;
  /** When its operator last checked it, by the operator's clock. Longhorn does not say. */
  readonly checkedAt?: string | undefined;
  readonly faults: readonly StorageFault[];
}

/** What Rook and Longhorn report in their custom resources. Empty if the cluster has neither. */
export async function readStorageHealth(client: KubeClient): Promise<StorageSystem[]> {
  const ceph = listIfServed(client, ['ceph.rook.io', 'v1', 'cephclusters'], cephHealth);
  return (await Promise.all([ceph, readLonghorn(client)])).flat();
}

interface CephCluster extends KubeObject {
  readonly spec?: {
    readonly external?: { readonly enable?: boolean };
    readonly healthCheck?: { readonly daemonHealth?: { readonly status?: { readonly disabled?: boolean } } };
  };
  readonly status?: {
    readonly ceph?: {
      readonly health?: string;
      readonly lastChecked?: string;
      readonly details?: Readonly<Record<string, { readonly message?: string }>>;
    };
  };
}

/** Checks about past events. A reboot can raise them, and they stay for days after Ceph has recovered. */
const ABOUT_THE_PAST = /^(RECENT_(MGR_MODULE_)?CRASH|BLUESTORE_SLOW_OP_ALERT|PG_NOT_(DEEP_)?SCRUBBED)$/;

const DAMAGE = /^((OSD|MON)_DOWN|PG_(DEGRADED|AVAILABILITY)|HEALTH_ERR)$/;

function cephHealth({ metadata, spec, status }: CephCluster): StorageSystem | undefined {
  if (spec?.external?.enable || spec?.healthCheck?.daemonHealth?.status?.disabled) return undefined;
  const name = `CephCluster ${metadata.namespace}/${metadata.name}`;
  const { health = 'HEALTH_UNKNOWN', lastChecked, details } = status?.ceph ?? {};
  const checks = Object.entries(details ?? {}).map(([check, { message = '' }]) => ({ check, message }));
  const isMuted = health === 'HEALTH_OK';
  const isExplained = isMuted || (health === 'HEALTH_WARN' && checks.length > 0);
  const failing = [...checks, ...(isExplained ? [] : [{ check: health, message: '' }])];
  const faults = failing
    .filter(({ check }) => !ABOUT_THE_PAST.test(check))
    .map(({ check, message }) => ({
      name: `${metadata.namespace}/${check}`,
      count: countOf(check, message),
      ...(isMuted && { isMuted }),
      ...(!DAMAGE.test(check) && { isMinor: true }),
      text: `${name} reports ${check}${message && ` (${message.replaceAll(/\p{C}+/gu, ' ').slice(0, 160)})`}`,
    }));
  return { name, reporter: 'rook-ceph-operator', checkedAt: lastChecked, faults };
}

/** Rook passes on only the text of a check, so the number of daemons or placement groups has to come from there. */
function countOf(check: string, message: string): number {
  const numbers = message.match(check.endsWith('_DOWN') ? /^\d{1,9}/g : /\d{1,9}(?= pgs? )/g) ?? [];
  return Math.max(1, ...numbers.map(Number));
}

interface LonghornVolume extends KubeObject {
  readonly spec?: { readonly numberOfReplicas?: number; readonly nodeID?: string };
  readonly status?: { readonly state?: string; readonly robustness?: string };
}

interface LonghornReplica {
  readonly spec?: {
    readonly volumeName?: string;
    readonly nodeID?: string;
    readonly healthyAt?: string;
    readonly failedAt?: string;
  };
}

const LONGHORN = ['longhorn.io', 'v1beta2'];

async function readLonghorn(client: KubeClient): Promise<StorageSystem[]> {
  const volumes = await listIfServed(client, [...LONGHORN, 'volumes'], (volume: LonghornVolume) =>
    volume.metadata.deletionTimestamp === undefined ? volume : undefined,
  );
  if (volumes.length === 0) return [];
  const doubtful = volumes.filter(({ status }) => status?.robustness !== 'healthy');
  const system = { name: 'Longhorn', reporter: 'longhorn-manager' } as const;
  if (doubtful.length === 0) return [{ ...system, faults: [] }];
  // `degraded` does not say how many replicas are left.
  const healthy = await readHealthyReplicas(client);
  const faults = doubtful.flatMap(
    (volume) => volumeFault(volume, healthy.get(volume.metadata.name)?.length ?? 0) ?? [],
  );
  return [{ ...system, faults }];
}

/** The healthy replicas of each volume. */
async function readHealthyReplicas(client: KubeClient): Promise<Map<string, NonNullable<LonghornReplica['spec']>[]>> {
  const replicas = await listIfServed(client, [...LONGHORN, 'replicas'], ({ spec }: LonghornReplica) =>
    spec?.healthyAt && !spec.failedAt ? spec : undefined,
  );
  return Map.groupBy(replicas, ({ volumeName = '' }) => volumeName);
}

/** The Longhorn volumes that have healthy replicas on only one node. */
export interface LastCopies {
  readonly volumes: readonly string[];
  /** Longhorn's `node-drain-policy` keeps the node's budget for as long as that lasts. */
  readonly areKept: boolean;
}

/** The last copies on a node, if it has any. `namespace` is Longhorn's. */
export async function readLastCopies(
  client: KubeClient,
  namespace: string,
  node: string,
): Promise<LastCopies | undefined> {
  const healthy = [...(await readHealthyReplicas(client))];
  const volumes = healthy.flatMap(([volume, replicas]) =>
    replicas.every(({ nodeID }) => nodeID === node) ? volume : [],
  );
  if (volumes.length === 0) return undefined;
  const path = pathOf('apis', ...LONGHORN, 'namespaces', namespace, 'settings', 'node-drain-policy');
  const setting = await client
    .request<{ readonly value?: string }>({ method: 'GET', path, doing: "read Longhorn's node-drain-policy" })
    .catch(unlessMissing);
  return { volumes: volumes.sort(), areKept: setting?.value === 'block-if-contains-last-replica' };
}

function volumeFault({ metadata, spec, status }: LonghornVolume, healthy: number): StorageFault | undefined {
  const name = `${metadata.namespace}/${metadata.name}`;
  const wanted = spec?.numberOfReplicas ?? 1;
  const robustness = status?.robustness || 'unknown';
  const isIdle = status?.state === 'detached' && !spec?.nodeID && robustness !== 'faulted';
  // A volume that was never attached has no healthy replica yet.
  if (isIdle && (healthy >= wanted || healthy === 0)) return undefined;
  const count = robustness === 'faulted' ? wanted + 1 : Math.max(1, wanted - healthy);
  return { name, count, isIdle, text: `Longhorn volume ${name} is ${robustness} (${healthy} of ${wanted} replicas)` };
}

/** The running backups that a restart of this reporter would interrupt. Only Longhorn has any. */
export async function listRunningBackups(client: KubeClient, reporter: string | undefined): Promise<readonly string[]> {
  if (reporter !== 'longhorn-manager') return [];
  return await listIfServed(
    client,
    [...LONGHORN, 'backups'],
    ({ metadata, status }: KubeObject & { readonly status?: { readonly state?: string } }) =>
      status?.state === 'Pending' || status?.state === 'InProgress' ? metadata.name : undefined,
  );
}
