import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { LockOwner } from '../support/lock.ts';
import type { VmParts } from './vm/image.ts';

/** The directory for the harness's cluster records and locks. Like the clusters, it does not survive a host reboot. */
export const RUN = '/run/ichor-talos';

/** The Talos version that configs are generated for. It selects typed documents (1.14) or one legacy document. */
export type Contract = `v1.${number}`;

/** The stored description of a test cluster, which lets any process work with it. */
export interface ClusterRecord {
  readonly name: string;
  readonly index: number;
  readonly controlPlanes: number;
  readonly workers: number;
  readonly contract: Contract;
  /** The version of Kubernetes, such as 1.37.2. */
  readonly kubernetes: string;
  /** The path of a talosctl that reads the keys of this cluster's Talos. */
  readonly talosctl: string;
  /** The directory with the cluster's files. */
  readonly directory: string;
  /** IP:PORT of the Kubernetes endpoint. */
  readonly endpoint: string;
  /** Whether the config file on STATE is hidden from the Talos API. */
  readonly hidesState?: boolean;
  /** Whether the control planes share the endpoint's address as a Talos virtual IP. */
  readonly virtualIp?: boolean;
  /** The shared root file system that its machines boot from. */
  readonly rootfs: string;
  /** The kernel, initramfs and programs for the VM. Present only if the cluster's node is a QEMU guest. */
  readonly vm?: VmParts;
  /** Directories that the image registry serves. */
  readonly images: readonly string[];
  /**
   * The owning process. Once it exits, the cluster is cleaned up as a leftover. Absent for a manually created cluster.
   */
  readonly owner?: LockOwner;
}

/** Writes a cluster's record atomically. */
export function writeRecord(record: ClusterRecord): void {
  const directory = join(RUN, 'clusters');
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const draft = join(directory, `.${record.name}`);
  writeFileSync(draft, JSON.stringify(record, undefined, 2));
  renameSync(draft, recordFile(record.name));
}

/** Reads a cluster's record. Returns undefined if there is none, or if its owner has just removed it. */
export function readRecord(name: string): ClusterRecord | undefined {
  try {
    return JSON.parse(readFileSync(recordFile(name), 'utf8')) as ClusterRecord;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

export function removeRecord(name: string): void {
  rmSync(recordFile(name), { force: true });
}

/** Names of the clusters that there are records of, sorted. */
export function recordedClusters(): string[] {
  const directory = join(RUN, 'clusters');
  if (!existsSync(directory)) return [];
  return readdirSync(directory)
    .filter((name) => name.endsWith('.json'))
    .map((name) => name.slice(0, -'.json'.length))
    .sort();
}

function recordFile(name: string): string {
  return join(RUN, 'clusters', `${name}.json`);
}
