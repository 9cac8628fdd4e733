/** What shows which product a workload belongs to. */
export interface Signs {
  /** `Other` for the pods of a custom resource. */
  readonly kind: string;
  readonly name: string;
  /** The API group of the custom resource that controls the workload or its pods. Empty if there is none. */
  readonly group: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly hostPaths: readonly string[];
  /** The names and the images of its containers. */
  readonly programs: readonly string[];
  readonly isOnDelete: boolean;
}

/** What Ichor must know about a product, and cannot see in its pods. */
export interface Traits {
  /** A plain rollout suits it, despite its operator or its host paths. */
  readonly acceptsRollout?: true;
  /** Its rollout stops all pods at once, so Ichor evicts them one at a time instead. */
  readonly rollsAllAtOnce?: true;
  /** It writes the health of a storage system. The name of its row is the `app` label of its pods. */
  readonly reportsStorage?: true;
  /** It keeps other pods' data on its node's disks. Ichor never overrides its budget. */
  readonly servesVolumes?: true;
  /** The row whose reports cover its data. */
  readonly reportedBy?: string;
  /** Its budget stays while a volume of this CSI driver is attached to its node. */
  readonly guardsVolumesOf?: string;
  /** How the owner frees a node that has the last copy of one of those volumes. */
  readonly releasesLastCopy?: string;
  /** It only serves data. It does not call the API on demand, so a silent audit log clears it. */
  readonly isOnDataPath?: true;
  /** An operator lifts its budget after a cordon, although it owns neither the budget nor the pod. */
  readonly hasOperatedBudget?: true;
  /** Its operator frees the primary only by a switchover to another node. The text says how to free a lone one. */
  readonly needsStandby?: string;
  /** Its emptyDir volumes hold nothing that a new pod misses. */
  readonly hasOnlyScratch?: true;
  /** A new pod may need a person to unseal it. */
  readonly startsSealed?: true;
  /** Its CNI plugin never calls the API, so it writes no kubeconfig beside the CNI config. */
  readonly hasOfflinePlugin?: true;
}

/** How an owner restarts a workload. */
export interface Advice {
  /** Limits the advice to some of the workloads that its row matches. */
  readonly when?: (signs: Signs) => boolean;
  /** Other pods' volumes may depend on it, so Ichor never restarts it. */
  readonly isStorage?: true;
  /** The step leaves its pods running, so Ichor cannot see it. */
  readonly keepsPods?: true;
  readonly command?: (namespace: string, name: string, kind: string) => string | undefined;
  /** What to do in place of a command, or to mind when running it. */
  readonly note?: string;
}

/** One row of the table of products. */
export interface Product {
  readonly matches: (signs: Signs) => boolean;
  readonly traits?: Traits;
  readonly advice?: Advice;
}

/** Flux undoes what kubectl changes, unless the command has this flag. It is harmless without Flux. */
export const KEPT_BY_FLUX = '--field-manager=flux-client-side-apply';
