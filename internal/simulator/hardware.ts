import { talosHas } from '../../pkg/machineconfig/index.ts';
import type { SimMachine } from './machine.ts';

/** Conditions of a physical machine that a container lacks, such as disk and clock faults. Tests may change them. */
export interface Hardware {
  /** Whether the API refuses to read the config file on the STATE partition, as it does since Talos 1.12. */
  hidesState?: boolean;
  /** Why the STATE volume has failed. A config is then accepted but not saved. */
  stateError?: string | undefined;
  /** The Talos version that `talosctl upgrade --stage` left for the next boot. */
  stagedVersion?: string | undefined;
  /** Whether each time server answers. Absent: time sync is disabled. */
  timeServers?: Record<string, boolean>;
  /** NTS is on and fails, as it does where TCP port 4460 is blocked. Plain NTP still works. */
  ntsFails?: boolean;
  /** The discovery service cannot be reached. */
  cannotDiscover?: boolean;
  /** The board has no clock battery: after a boot its clock is wrong for this long, until NTP answers. */
  wrongClockMs?: number;
  /** The machine does not come back from a reboot through kexec. */
  hangsAfterKexec?: boolean;
}

/** Whether the node has the right time. Until then Talos starts neither etcd nor the kubelet. */
export function hasTime({ hardware, upSince }: SimMachine, now: number): boolean {
  const { timeServers, wrongClockMs, ntsFails } = hardware;
  if (ntsFails) return false;
  if (wrongClockMs !== undefined && now < upSince + wrongClockMs) return false;
  return timeServers === undefined || Object.values(timeServers).includes(true);
}

/** Whether apid serves a certificate that was dated by a wrong clock. */
export function servesUntimely(machine: SimMachine, now: number): boolean {
  return machine.boot > 1 && machine.hardware.wrongClockMs !== undefined && !hasTime(machine, now);
}

/** Builds the specs of the Talos resources that report disk, upgrade and time sync state, by type. Never cached. */
export const HARDWARE_RESOURCES: Readonly<Record<string, (hardware: Hardware, version: string) => unknown>> = {
  'VolumeStatuses.block.talos.dev': ({ stateError }) => ({
    phase: stateError === undefined ? 'ready' : 'failed',
    error: stateError ?? '',
  }),
  'MetaKeys.runtime.talos.dev': ({ stagedVersion }) =>
    stagedVersion && { image: `ghcr.io/siderolabs/installer:v${stagedVersion}` },
  'TimeStatuses.v1alpha1.talos.dev': ({ timeServers }) => ({ syncDisabled: timeServers === undefined }),
  'TimeServerStatuses.net.talos.dev': ({ timeServers = {} }, version) => ({
    servers: Object.keys(timeServers),
    ...(talosHas(version, 'networkTimeSecurity') && { usesNts: true }),
  }),
};
