import { type KubeClient, pathOf } from './client.ts';
import { isKubeError } from './errors.ts';
import { listAll } from './lists.ts';
import type { KubeObject } from './objects.ts';

/** A controller that upgrades and reboots nodes by itself. */
export interface Upgrader {
  readonly name: 'tuppr' | 'system-upgrade-controller';
  /** What it is working on now, such as `TalosUpgrade cluster` or `Node w1`. */
  readonly active: readonly string[];
  /** Whether it starts nothing new. */
  readonly isSuspended: boolean;
}

interface UpgradeObject extends KubeObject {
  readonly status?: { readonly phase?: string; readonly applying?: readonly string[] | null };
}

const TUPPR = 'tuppr.home-operations.com';

/** tuppr adds phases from release to release, so every other one counts as active. */
const IDLE_PHASES = ['', 'Pending', 'MaintenanceWindow', 'Completed', 'Failed'];

/** The upgrade controllers that have resources in the cluster. */
export async function listUpgraders(client: KubeClient): Promise<Upgrader[]> {
  return (await Promise.all([readTuppr(client), readSystemUpgrade(client)])).filter((each) => each !== undefined);
}

async function readTuppr(client: KubeClient): Promise<Upgrader | undefined> {
  const lists = await Promise.all(
    ['TalosUpgrade', 'KubernetesUpgrade'].map(async (kind) =>
      (await listIfServed(client, TUPPR, 'v1alpha1', `${kind.toLowerCase()}s`)).map((each) => ({ ...each, kind })),
    ),
  );
  const upgrades = lists.flat();
  if (upgrades.length === 0) return undefined;
  // A Job that has started keeps running after its upgrade is suspended, and only the label shows it.
  const nodes = await listAll<KubeObject>(client, {
    path: pathOf('api', 'v1', 'nodes'),
    query: { labelSelector: `${TUPPR}/upgrading` },
    metadataOnly: true,
    doing: 'list the nodes that tuppr is upgrading',
  });
  return {
    name: 'tuppr',
    active: [
      ...upgrades
        .filter(({ status }) => !IDLE_PHASES.includes(status?.phase ?? ''))
        .map(({ kind, metadata }) => `${kind} ${metadata.name}`),
      ...nodes.items.map(({ metadata }) => `Node ${metadata.name}`),
    ],
    isSuspended: upgrades.every(({ metadata }) => metadata.annotations?.[`${TUPPR}/suspend`] !== undefined),
  };
}

async function readSystemUpgrade(client: KubeClient): Promise<Upgrader | undefined> {
  const plans = await listIfServed(client, 'upgrade.cattle.io', 'v1', 'plans');
  if (plans.length === 0) return undefined;
  const active = plans
    .filter(({ status }) => status?.applying?.length)
    .map(({ metadata }) => `Plan ${metadata.namespace}/${metadata.name}`);
  return { name: 'system-upgrade-controller', active, isSuspended: false };
}

async function listIfServed(client: KubeClient, ...path: [string, string, string]): Promise<readonly UpgradeObject[]> {
  try {
    const request = { path: pathOf('apis', ...path), doing: `list ${path[2]}.${path[0]}` };
    return (await listAll<UpgradeObject>(client, request)).items;
  } catch (error) {
    if (isKubeError(error, 'not-found', 'discovery')) return [];
    throw error;
  }
}
