import {
  MetaKeySpec,
  TimeServerStatusSpec,
  TimeStatusSpec,
  VolumeStatusSpec,
} from '../../../proto/generated/talos/resources/boot.ts';
import type { ResourceKind } from '../resource.ts';

/** Talos's `BlockVolumePhase`, by number. */
const PHASES = ['waiting', 'failed', 'missing', 'located', 'provisioned', 'prepared', 'ready', 'closed'] as const;

/** The state of a disk volume. */
export interface VolumeStatus {
  readonly phase: (typeof PHASES)[number] | 'unknown';
  readonly error: string;
}

/** The partition that holds the machine config. */
export const STATE_VOLUME: ResourceKind<VolumeStatus> = {
  type: 'VolumeStatuses.block.talos.dev',
  namespace: 'runtime',
  id: 'STATE',
  decode(bytes) {
    const { phase, errorMessage } = VolumeStatusSpec.decode(bytes);
    return { phase: PHASES[phase] ?? 'unknown', error: errorMessage };
  },
};

/** The installer image that `talosctl upgrade --stage` left in META for the next boot. */
export const STAGED_UPGRADE: ResourceKind<{ readonly image: string }> = {
  type: 'MetaKeys.runtime.talos.dev',
  namespace: 'runtime',
  id: '0x07',
  decode: (bytes) => ({ image: MetaKeySpec.decode(bytes).value }),
};

/** Whether the node synchronizes its clock. A container never does. */
export const TIME_STATUS: ResourceKind<{ readonly syncDisabled: boolean }> = {
  type: 'TimeStatuses.v1alpha1.talos.dev',
  namespace: 'runtime',
  id: 'node',
  decode: (bytes) => ({ syncDisabled: TimeStatusSpec.decode(bytes).syncDisabled }),
};

/** The NTP servers and PTP devices in use, whether they come from the config, DHCP or the platform. */
export const TIME_SERVERS: ResourceKind<{ readonly servers: readonly string[]; readonly usesNts?: true }> = {
  type: 'TimeServerStatuses.net.talos.dev',
  namespace: 'network',
  id: 'timeservers',
  decode(bytes) {
    const { ntpServers, useNts } = TimeServerStatusSpec.decode(bytes);
    return { servers: ntpServers, ...(useNts && { usesNts: true }) };
  },
};
