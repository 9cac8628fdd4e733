import { z } from 'zod';
import { pendingStatus, TalosOperation } from '../operation.ts';
import { CA_TARGETS } from '../targets.ts';
import {
  ClusterReference,
  Conditions,
  conditionColumn,
  type Resource,
  type ResourceDefinition,
  Time,
} from './common.ts';
import { OPERATION_DESCRIPTIONS } from './operation-descriptions.ts';

/**
 * Records when a TalosOperation completed, so that it does not run again if a backup restores it without its status.
 * The restored operation counts as completed only if the cluster's store also shows that it ran.
 */
export const COMPLETED_ANNOTATION = 'ichor.maesh.dev/completed-at';

/** The conditions that kstatus reads. Each is present only while it is true. */
export const HEALTH_CONDITIONS = ['Reconciling', 'Stalled'] as const;

/** Other spellings of `spec.type`. */
export const TYPE_ALIASES: Readonly<Record<string, string>> = {
  'ca-rotation': 'CARotation',
  'key-rotation': 'KeyRotation',
  rotation: 'Rotation',
  repair: 'Repair',
};

/** The spelling of a type that the guides use, so that `kubectl get` shows one spelling. */
export function manifestType(type: string): string {
  return Object.keys(TYPE_ALIASES).find((alias) => TYPE_ALIASES[alias] === type) ?? type;
}

const { spec, status } = TalosOperation.shape;

const UniqueTargets = z.array(z.enum(CA_TARGETS)).max(CA_TARGETS.length).meta({ 'x-kubernetes-list-type': 'set' });

/** The engine's spec, with a cluster reference and defaults. */
export const OperationResourceSpec = z.object({
  clusterRef: ClusterReference,
  ...spec.shape,
  type: z.enum(Object.entries(TYPE_ALIASES).flat()),
  caRotation: spec.shape.caRotation.unwrap().extend({ targets: UniqueTargets.optional() }).optional(),
  paused: spec.shape.paused.default(false),
  previousBundle: spec.shape.previousBundle.default('Archive'),
});
export type OperationResourceSpec = z.infer<typeof OperationResourceSpec>;

/** The engine's status, with derived fields. A reason can be any string, so that a new one needs no CRD upgrade. */
export const OperationResourceStatus = z.object({
  ...status.shape,
  advice: z.string().optional(),
  reason: z.string(),
  conditions: Conditions,
  history: z.array(status.shape.history.element.extend({ reason: z.string() })),
  caRotation: status.shape.caRotation.extend({
    apiServerInstances: z.record(z.string(), z.string()).optional(),
    appliedAt: Time.optional(),
  }),
});
export type OperationResourceStatus = z.infer<typeof OperationResourceStatus>;

/** A TalosOperation as Kubernetes stores it. */
export type OperationResource = Resource<OperationResourceSpec, OperationResourceStatus>;

const UNSEEN = 'waiting for a controller to check and start this operation';

/**
 * The status until a controller writes one. Earlier releases would not start an operation with another `reason`, so only
 * the condition, which `kubectl get` shows, has `WaitingForController`. From then on, the two reasons are the same.
 */
const UNSEEN_STATUS: OperationResourceStatus = {
  ...pendingStatus(),
  message: UNSEEN,
  advice:
    'The checks can take a minute or two. If this lasts longer, check that a controller is running and watches this namespace. The operation must be in the namespace of its TalosCluster.',
  conditions: [
    {
      type: 'Complete',
      status: 'Unknown',
      reason: 'WaitingForController',
      message: UNSEEN,
      lastTransitionTime: '1970-01-01T00:00:00Z',
    },
  ],
};

export const TALOS_OPERATION: ResourceDefinition = {
  kind: 'TalosOperation',
  plural: 'talosoperations',
  shortNames: ['top'],
  description: 'One rotation or repair of one cluster. It runs once, like a Job.',
  spec: OperationResourceSpec,
  status: OperationResourceStatus,
  initialStatus: UNSEEN_STATUS,
  maxNameLength: 63,
  immutable: [
    'clusterRef',
    'type',
    'caRotation.targets',
    'keyRotation.targets',
    'rotation.targets',
    'rotation.compromised',
    'rotation.to',
  ],
  rules: [
    {
      rule: "!has(self.caRotation) || self.type in ['CARotation', 'ca-rotation']",
      message: 'applies only to the type ca-rotation',
      fieldPath: '.caRotation',
    },
    {
      rule: "!has(self.keyRotation) || self.type in ['KeyRotation', 'key-rotation'] || (self.type in ['Rotation', 'rotation'] && !has(self.keyRotation.targets))",
      message: 'applies only to the type key-rotation, and without targets to the type rotation',
      fieldPath: '.keyRotation',
    },
    {
      rule: "!has(self.rotation) || self.type in ['Rotation', 'rotation']",
      message: 'applies only to the type rotation',
      fieldPath: '.rotation',
    },
    {
      rule: '!has(self.rotation) || !has(self.rotation.to) || has(self.rotation.to.secretRef) || has(self.rotation.to.fingerprint)',
      message: 'needs secretRef',
      fieldPath: '.rotation.to',
    },
    {
      rule: "!has(self.repair) || self.type in ['Repair', 'repair']",
      message: 'applies only to the type repair',
      fieldPath: '.repair',
    },
  ],
  selectableFields: ['.spec.clusterRef.name'],
  descriptions: OPERATION_DESCRIPTIONS,
  columns: [
    { name: 'Cluster', type: 'string', jsonPath: '.spec.clusterRef.name' },
    { name: 'Type', type: 'string', jsonPath: '.spec.type' },
    { name: 'Phase', type: 'string', jsonPath: '.status.phase' },
    { name: 'Stage', type: 'string', jsonPath: '.status.stage' },
    conditionColumn('Reason', 'Complete', 'reason'),
    { name: 'Failing', type: 'string', jsonPath: '.status.caRotation.workloads[?(@.isFailing==true)].owner' },
    { name: 'Message', type: 'string', jsonPath: '.status.message', priority: 1 },
  ],
};
