import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { cacheDirectory } from '../support/artefact.ts';
import { duration, sayOnStderr } from '../support/clock-lines.ts';
import { isLock, type Lock, type LockOwner, lock, ownerRuns, tryLock } from '../support/lock.ts';
import { run } from '../support/run.ts';
import { type CgroupVersion, cgroupProcessorMs, childCgroups, killCgroup, removeCgroup, TOP } from './host/cgroups.ts';
import { clustersOnNetwork, removeNetwork } from './host/network.ts';
import { restoreSysctls } from './host/sysctls.ts';
import { cgroupOf, clusterDirectory } from './layout.ts';
import { RUN, readRecord, recordedClusters, removeRecord } from './record.ts';

/** Locks a cluster, so that only one process changes it at a time. Throws if another process holds the lock. */
export function lockCluster(name: string, purpose: string): Lock {
  const result = tryLock(join(RUN, 'locks', name), purpose);
  if (isLock(result)) return result;
  throw new Error(`the cluster ${name} is in use: ${describeOwner(result)}; wait, or choose another name`);
}

/** Waits for the host-wide lock, which guards the allocation of networks and the cleanup of what all clusters share. */
export function lockHost(purpose: string): Promise<Lock> {
  return lock(join(RUN, 'locks', '.host'), { purpose });
}

/**
 * Waits for the lock that a suite holds while it runs three control planes. Two such clusters at once would overload
 * two processors and make requests fail.
 */
export function lockThreeControlPlanes(purpose: string): Promise<Lock> {
  return lock(join(RUN, 'locks', '.three-control-planes'), {
    purpose,
    onWait: (owner) => sayOnStderr(`${purpose} waits: ${describeOwner(owner)}`),
  });
}

export function describeOwner(owner: LockOwner): string {
  return `process ${owner.pid} is ${owner.purpose}, since ${new Date(owner.since).toISOString()}`;
}

/**
 * Removes a cluster completely. It finds the resources by name instead of relying on the cluster's record, so that it
 * also cleans up after a crash. The caller must hold the cluster's lock.
 */
export async function removeCluster(name: string, cgroups: CgroupVersion): Promise<void> {
  const directory = readRecord(name)?.directory ?? clusterDirectory(name);
  // Log the cluster's CPU time, which shows which suites can run in parallel.
  const processorMs = cgroupProcessorMs(cgroups, cgroupOf(name));
  if (processorMs > 0) sayOnStderr(`talos ${name}: taken down, used ${duration(processorMs)} of processor time`);
  await killCgroup(cgroups, cgroupOf(name));
  await removeCgroup(cgroups, cgroupOf(name));
  await removeNetwork(name);
  await unmountBelow(directory);
  await rm(directory, { recursive: true, force: true });
  removeRecord(name);
  await removeAfterLast(cgroups);
}

/**
 * Removes the shared control group and restores the sysctls if no cluster is left. It takes the host lock, because
 * another process may be creating a cluster.
 */
async function removeAfterLast(cgroups: CgroupVersion): Promise<void> {
  using _host = await lockHost('taking back what clusters share');
  if (recordedClusters().length > 0) return;
  await removeCgroup(cgroups, TOP);
  restoreSysctls(RUN);
}

/**
 * Removes the clusters whose owning process has exited, and the remains of clusters without a record. Returns their
 * names.
 */
export async function removeLeftovers(cgroups: CgroupVersion): Promise<string[]> {
  mkdirSync(RUN, { recursive: true, mode: 0o700 });
  const removed: string[] = [];
  for (const name of findClusters(cgroups)) {
    // Check before locking, because holding the lock of a cluster in use would keep its owner from taking it down.
    if (isInUse(name)) continue;
    const held = tryLock(join(RUN, 'locks', name), 'removing what a process left that ended');
    // Another process is creating or removing this cluster.
    if (!isLock(held)) continue;
    using _held = held;
    if (isInUse(name)) continue;
    await removeCluster(name, cgroups);
    removed.push(name);
  }
  return removed;
}

/** Whether a cluster must be kept, because it was created manually or its owning process may still be running. */
function isInUse(name: string): boolean {
  const record = readRecord(name);
  return record !== undefined && (record.owner === undefined || ownerRuns(record.owner) !== false);
}

/** The names of all clusters that have a record, control group, network or directory on this host. */
export function findClusters(cgroups: CgroupVersion): string[] {
  const names = [...recordedClusters(), ...childCgroups(cgroups, TOP), ...clustersOnNetwork(), ...directories()];
  return [...new Set(names)].sort();
}

function directories(): string[] {
  try {
    return readdirSync(join(cacheDirectory(), 'talos/clusters'));
  } catch {
    return [];
  }
}

async function unmountBelow(directory: string): Promise<void> {
  const mounts = readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[4] ?? '')
    .filter((path) => path.startsWith(`${directory}/`));
  for (const path of mounts.reverse()) await run('umount', ['--lazy', path]);
}
