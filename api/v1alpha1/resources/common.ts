import { z } from 'zod';

/** Label on every object that Ichor creates for a cluster. Its value is the TalosCluster's name. */
export const CLUSTER_LABEL = 'ichor.maesh.dev/cluster';

/** A DNS label, which also fits in a label value. */
export const ShortName = z
  .string()
  .max(63)
  .regex(/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/);

/** An IP address or host name, with an optional port. */
export const Address = z
  .string()
  .max(253)
  .regex(/^(([A-Za-z0-9][-A-Za-z0-9.]*|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?|[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*)$/);

export const Time = z.iso.datetime({ offset: true });

/** The metadata that Ichor reads. Anything else that Kubernetes or a GitOps tool adds is ignored. */
export const ResourceMetadata = z.object({
  name: z.string(),
  namespace: z.string(),
  uid: z.string(),
  generation: z.int(),
  resourceVersion: z.string(),
  creationTimestamp: Time,
  deletionTimestamp: Time.optional(),
  finalizers: z.array(z.string()).optional(),
  labels: z.record(z.string(), z.string()).optional(),
  annotations: z.record(z.string(), z.string()).optional(),
});
export type ResourceMetadata = z.infer<typeof ResourceMetadata>;

export const ClusterReference = z
  .object({ name: ShortName.describe('Name of the TalosCluster.') })
  .describe('A TalosCluster in the same namespace.');

export const ResourceCondition = z.object({
  type: z.string(),
  status: z.enum(['True', 'False', 'Unknown']),
  reason: z.string(),
  message: z.string(),
  lastTransitionTime: Time,
});
export type ResourceCondition = z.infer<typeof ResourceCondition>;

export const Conditions = z
  .array(ResourceCondition)
  .meta({ 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['type'] });

/** A condition without its time. */
export type ConditionState = Omit<ResourceCondition, 'lastTransitionTime'>;

/** Adds transition times. A condition whose status is unchanged keeps its time. */
export function stampConditions(
  previous: readonly ResourceCondition[] | undefined,
  states: readonly ConditionState[],
  now: number,
): ResourceCondition[] {
  return states.map((state) => {
    const same = previous?.find(({ type, status }) => type === state.type && status === state.status);
    return { ...state, lastTransitionTime: same?.lastTransitionTime ?? new Date(now).toISOString() };
  });
}

/** A CEL rule that the API server enforces. */
export interface ValidationRule {
  readonly rule: string;
  readonly message: string;
  readonly fieldPath?: string;
}

/** A column of `kubectl get`. Priority 1 shows it only with `-o wide`. */
export interface PrinterColumn {
  readonly name: string;
  readonly type: 'string' | 'integer' | 'boolean' | 'date';
  readonly jsonPath: string;
  readonly priority?: number;
}

/** The source of one CRD and its section in the API reference. */
export interface ResourceDefinition {
  readonly kind: string;
  readonly plural: string;
  readonly shortNames: readonly string[];
  readonly description: string;
  readonly spec: z.ZodType;
  readonly status: z.ZodType;
  /** The status that the API server shows until the controller writes one. Without it, kstatus would report done. */
  readonly initialStatus?: object;
  readonly columns: readonly PrinterColumn[];
  readonly maxNameLength?: number;
  /** Paths in the spec that cannot be set, changed or removed after creation. */
  readonly immutable?: readonly string[];
  /** Additional CEL validation rules, in which `self` is the spec. */
  readonly rules?: readonly ValidationRule[];
  readonly selectableFields?: readonly string[];
  /** Descriptions by field path, for fields whose schema has none. */
  readonly descriptions?: Readonly<Record<string, string>>;
}

/** A custom resource as the API server returns it. */
export interface Resource<Spec = unknown, Status = unknown> {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: ResourceMetadata;
  readonly spec: Spec;
  readonly status?: Status | undefined;
}

/** A column that shows one field of a condition. */
export function conditionColumn(name: string, type: string, field: 'status' | 'reason' = 'status'): PrinterColumn {
  return { name, type: 'string', jsonPath: `.status.conditions[?(@.type=="${type}")].${field}` };
}
