import { z } from 'zod';
import type { Target } from './rotation.ts';

/** The secrets that only control planes hold. */
export const CONTROL_PLANE_TARGETS: readonly Target[] = [
  'etcd',
  'kubernetes-aggregator',
  'etcd-encryption',
  'service-account',
];

/** A worker that boots with the old value of one of these gets no certificate for its Talos API. */
export const TALOS_API_TARGETS: readonly Target[] = ['talos', 'talos-token'];

/** Spec fields about the nodes themselves. All can be changed while the operation runs. */
export const NODE_SPEC_FIELDS = {
  rebootMode: z.enum(['Default', 'PowerCycle']).optional(),
  excludeNodes: z.array(z.string().min(1).max(253)).max(500).optional(),
};

/** Descriptions of those fields in the CRD. */
export const NODE_DESCRIPTIONS = {
  'spec.rebootMode':
    '`PowerCycle` reboots through the firmware, for machines that hang after kexec. `Default` lets Talos use kexec.',
  'spec.excludeNodes':
    'Workers that the rotation does not wait for. One that misses a rotation of the Talos CA must be reset at its console.',
  'status.caRotation.leftOutNodes': 'The excluded workers that were not up to date at the end of the last stage.',
  'status.caRotation.etcdRebootEndedAt': 'When the latest rebooted control plane was healthy again.',
};

/** Reasons that concern single nodes. */
export const NODE_REASONS = {
  StateUnhealthy:
    'The node cannot write its STATE partition, so it would lose a new config at its next boot. Check talosctl get volumestatus STATE, and repair or replace the node.',
  UpgradeStaged:
    'A Talos upgrade is waiting for the next boot of this node. Reboot the node yourself to finish the upgrade, or cancel it with talosctl meta delete 0x07.',
  TimeServerUnreachable:
    'After a boot, Talos starts etcd and the kubelet only when a time server has answered. Fix NTP, or set a bootTimeout in the time settings of the machine config. Ichor checks again every minute.',
  InvalidExclusion: 'Name only workers in --exclude-node or spec.excludeNodes, as kubectl get nodes shows them.',
  NodesLeftOut: 'Ichor records which excluded workers are behind. It updates one that returns in time.',
} as const;
