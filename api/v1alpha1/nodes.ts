import { z } from 'zod';

/** Spec fields about the nodes themselves. All can be changed while the operation runs. */
export const NODE_SPEC_FIELDS = {
  rebootMode: z.enum(['Default', 'PowerCycle']).optional(),
};

/** Descriptions of those fields in the CRD. */
export const NODE_DESCRIPTIONS = {
  'spec.rebootMode':
    '`PowerCycle` reboots through the firmware, for machines that hang after kexec. `Default` lets Talos use kexec.',
  'status.caRotation.etcdRebootEndedAt': 'When the latest rebooted control plane was healthy again.',
};

/** Reasons that concern a node's disk, clock or boot. */
export const NODE_REASONS = {
  StateUnhealthy:
    'The node cannot write its STATE partition, so it would lose a new config at its next boot. Check talosctl get volumestatus STATE, and repair or replace the node.',
  UpgradeStaged:
    'A Talos upgrade is waiting for the next boot of this node. Reboot the node yourself to finish the upgrade, or cancel it with talosctl meta delete 0x07.',
  TimeServerUnreachable:
    'After a boot, Talos starts etcd and the kubelet only when a time server has answered. Fix NTP, or set a bootTimeout in the time settings of the machine config. Ichor checks again every minute.',
} as const;
