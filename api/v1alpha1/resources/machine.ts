import { z } from 'zod';
import {
  Address,
  ClusterReference,
  Conditions,
  conditionColumn,
  type Resource,
  type ResourceDefinition,
} from './common.ts';

export const TalosMachineSpec = z.object({
  clusterRef: ClusterReference,
  hostname: z.string().min(1).max(253).describe('Name of the Kubernetes Node.'),
  address: Address.optional().describe(
    "Address to use instead of the Node's InternalIP. The node must still present a certificate of the cluster's CA.",
  ),
});
export type TalosMachineSpec = z.infer<typeof TalosMachineSpec>;

export const TalosMachineStatus = z.object({
  observedGeneration: z.int().describe('The generation that this status describes.'),
  nodeName: z.string().describe('Name of the Kubernetes Node.'),
  role: z.enum(['controlplane', 'worker']).describe('Machine type.'),
  address: z.string().describe('The address that Ichor uses.'),
  talosVersion: z.string().optional().describe('The Talos version that the node runs.'),
  timedOut: z.boolean().optional().describe('True if the last call to its Talos API timed out.'),
  conditions: Conditions.describe('`Ready`, and `Healthy`, which ignores drift and rotations.'),
});
export type TalosMachineStatus = z.infer<typeof TalosMachineStatus>;

export type TalosMachine = Resource<TalosMachineSpec, TalosMachineStatus>;

export const TALOS_MACHINE: ResourceDefinition = {
  kind: 'TalosMachine',
  plural: 'talosmachines',
  shortNames: ['tma'],
  description: 'One node of a TalosCluster. The controller creates and removes these as nodes join and leave.',
  spec: TalosMachineSpec,
  status: TalosMachineStatus,
  immutable: ['clusterRef', 'hostname'],
  selectableFields: ['.spec.clusterRef.name'],
  columns: [
    { name: 'Cluster', type: 'string', jsonPath: '.spec.clusterRef.name' },
    { name: 'Role', type: 'string', jsonPath: '.status.role' },
    { name: 'Address', type: 'string', jsonPath: '.status.address' },
    conditionColumn('Ready', 'Ready'),
    conditionColumn('Reason', 'Ready', 'reason'),
    { name: 'Talos', type: 'string', jsonPath: '.status.talosVersion', priority: 1 },
  ],
};
