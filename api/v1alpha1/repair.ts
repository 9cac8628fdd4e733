import { z } from 'zod';
import { ApprovedNode, TARGETS } from './rotation.ts';

/** The part of the spec for the type `Repair`. It has no field to trust a retired Talos CA: only the CLI may do that. */
export const RepairSpec = z.strictObject({
  skipReboots: z.boolean().optional(),
  nodes: z.array(ApprovedNode).max(5_000).optional(),
});

/** The part of an operation's status that only repairs have. */
export const RepairStatus = z.strictObject({
  restored: z.array(z.strictObject({ machine: z.string(), bootID: z.string(), targets: z.array(z.enum(TARGETS)) })),
});

/** See the schema of the same name. */
export type RepairStatus = z.infer<typeof RepairStatus>;

/** CRD descriptions of the repair fields. */
export const REPAIR_DESCRIPTIONS = {
  'spec.repair': 'Settings for the type `repair`, which restores the secrets of the bundle on the nodes.',
  'spec.repair.skipReboots': 'Name the control planes that need a reboot in the last message, and leave it to you.',
  'spec.repair.nodes':
    'Nodes that may receive the current secrets although the last `compromised` rotation did not confirm them, or their own may be newer.',
  'spec.repair.nodes[].name': 'The name of its Node.',
  'spec.repair.nodes[].address': 'If set, the node must also have this address.',
  'status.repair': 'The secrets that were sent to each node.',
};

/** Reasons that concern a repair, with their advice. */
export const REPAIR_REASONS = {
  Repairing: 'Ichor records which nodes need a reboot and which tokens to revoke, before it changes a node.',
  RepairRefused: 'Ichor cannot safely bring the nodes back to the bundle. Follow the message, or abort the operation.',
} as const;
