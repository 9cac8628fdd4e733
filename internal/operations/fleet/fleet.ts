import { type Finding, isBeingAborted, type Remedy, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import type {
  OperationResource,
  PolicyClusterStatus,
  TalosClusterStatus,
} from '../../../api/v1alpha1/resources/index.ts';
import type { ClusterStore } from '../../store/index.ts';
import type { KubernetesStore } from '../../store/kubernetes/index.ts';
import type { CredentialFiles } from '../handoff/credential-files.ts';
import { isUnderWay } from '../operations.ts';
import type { StaleCopy } from '../stale/stale-copies.ts';
import type { Material } from '../status/materials.ts';
import { type OperationState, operationStanding, type Stop } from '../status/progress.ts';

export interface ClusterRef {
  /** The cluster's namespace. Empty for a cluster directory. */
  readonly namespace: string;
  readonly cluster: string;
}

/** The clusters that one long-running process serves: one directory, or those registered with the controller. */
export interface Fleet {
  readonly kind: 'directory' | 'kubernetes';
  /** The path of the cluster directory, if that is what it serves. */
  readonly directory?: string;
  /** Set if the fleet covers only this namespace. */
  readonly namespace?: string | undefined;
  /** Lists the clusters in a namespace, or in all namespaces if it is the empty string. */
  list(namespace: string): Promise<readonly ClusterOverview[]>;
  policies(namespace: string): Promise<readonly PolicyOverview[]>;
  /** Looks up one cluster. Errors: `not-found`. */
  open(ref: ClusterRef): Promise<FleetCluster>;
}

/** An operation in the form in which its store keeps it. */
export type StoredOperation = TalosOperation | OperationResource;

/** The options with which an ichor command, such as `cluster status`, selects and opens one cluster. */
export type Selection = (command: string) => readonly string[];

/** One cluster as the server uses it. It hides the differences between a cluster directory and a TalosCluster. */
export interface FleetCluster extends ClusterRef {
  readonly store: ClusterStore;
  /** The Secret that holds the bundle, in Kubernetes. */
  readonly bundleSecret?: string;
  /** Reads a bundle to rotate to from a Secret, in Kubernetes. */
  readonly readSource?: KubernetesStore['readSource'];
  /** The credentials that a hand-off updates, in a directory. */
  readonly files?: CredentialFiles;
  readonly selection: Selection;
  /** The command lines that each carry out a remedy of an operation. */
  commandsFor(operation: string, remedy: Remedy): string[];
  overview(): Promise<ClusterOverview>;
  /** The copies of the secrets that a rotation does not update. */
  staleCopies(): Promise<readonly StaleCopy[]>;
  /** The nodes, control planes first. Like `peek` and `stop`, it is cheap enough to call several times a second. */
  nodes(): Promise<readonly NodeOverview[]>;
  /** The operations for display. They may lag behind the store. */
  operations(): Promise<readonly TalosOperation[]>;
  /** An operation for display. It may lag behind the store. Errors: `not-found`. */
  peek(name: string): Promise<TalosOperation>;
  /** The stored form of an operation that was just read. */
  stored(operation: TalosOperation): Promise<StoredOperation>;
  /** Why no process is running this cluster's operations, and how to resume. `undefined` if one is. */
  stop(): Promise<Stop | undefined>;
  /** Calls `create`, and ensures that the new operation runs. */
  start(create: () => Promise<TalosOperation>): Promise<TalosOperation>;
  /** Ensures that an unfinished operation is running. */
  resume(name: string): Promise<void>;
  /** Whether a RotationPolicy of this name exists beside the cluster, in Kubernetes. */
  hasPolicy?(name: string): boolean;
  approve(policy: string, revision: number, user: string): Promise<void>;
}

/** The summary of one cluster for the UI. Times are ISO 8601. */
export interface ClusterOverview {
  readonly namespace: string;
  readonly name: string;
  readonly materials: readonly Material[];
  /** When the nodes were last read. Until then, drift is unknown. */
  readonly checkedAt: string | undefined;
  readonly drift: readonly string[];
  /** The cluster's assessment. */
  readonly findings: readonly Pick<
    Finding,
    'kind' | 'reason' | 'message' | 'detail' | 'causedBy' | 'operation' | 'nodes' | 'targets'
  >[];
  readonly next: TalosClusterStatus['next'];
  readonly problem: string;
  readonly backupStale: boolean;
  readonly nextRunAt?: string | undefined;
  /** The cluster's role, Active or Standby, if it belongs to a pair. */
  readonly pairRole?: string;
  readonly pendingApprovals: readonly PendingApproval[];
  /** The policies that select this cluster and do not rotate all that they list on it. */
  readonly policyProblems: readonly { readonly name: string; readonly reason: string; readonly message: string }[];
  readonly activeOperation:
    | {
        readonly name: string;
        readonly stage: string;
        readonly state: OperationState;
        readonly reason: string;
        readonly aborting: boolean;
      }
    | undefined;
}

export interface PendingApproval {
  /** The name of the RotationPolicy. */
  readonly name: string;
  readonly revision: number;
  readonly message: string;
  readonly approvesAt: string | undefined;
  /** Why it cannot be approved now, and what to do. Empty if it can. */
  readonly refusal: string;
  /** How to approve it anyway, if only the Standby's report is missing. */
  readonly force?: { readonly description: string; readonly commands: string[] } | undefined;
}

/** The summary of one RotationPolicy for the UI. proto/ichor/v1/policy.proto describes the fields. */
export interface PolicyOverview {
  readonly namespace: string;
  readonly name: string;
  readonly schedules: { readonly targets: string[]; readonly due: string }[];
  readonly windows: string[];
  readonly suspended: boolean;
  readonly observed: boolean;
  readonly problemReason: string;
  readonly problem: string;
  readonly advice: string;
  readonly activationPolicy: string;
  readonly clusters: readonly (Pick<PolicyClusterStatus, 'name' | 'state' | 'reason' | 'message' | 'pair'> & {
    readonly operation: string;
    readonly lastRunAt: string | undefined;
    readonly nextRunAt: string | undefined;
    readonly overdue: boolean;
    readonly pendingApproval: PendingApproval | undefined;
  })[];
}

export interface NodeOverview {
  readonly name: string;
  readonly role: string;
  readonly address: string;
  readonly talosVersion: string;
  readonly problem: string;
  readonly unreachable: boolean;
  readonly timedOut?: boolean | undefined;
  /** When the node was read, in milliseconds since the epoch. */
  readonly readAt?: number | undefined;
}

export function activeOperationOf(
  operations: readonly TalosOperation[],
  stop?: Stop,
): ClusterOverview['activeOperation'] {
  const open = operations
    .filter(isUnderWay)
    .map((each) => {
      const { state, reason } = operationStanding(each, stop);
      return { name: each.metadata.name, stage: each.status.stage, state, reason, aborting: isBeingAborted(each) };
    })
    .filter(({ state }) => state !== 'Refused');
  return open.find(({ stage }) => stage !== 'Pending') ?? open.find(({ state }) => state !== 'Queued') ?? open[0];
}

export function newestFirst(a: TalosOperation, b: TalosOperation): number {
  return Date.parse(b.metadata.creationTimestamp) - Date.parse(a.metadata.creationTimestamp);
}

/** Unverified workloads are no finding of the status, but the pages must not show their cluster as fully checked. */
export function withUnverified(
  findings: ClusterOverview['findings'],
  message: string | undefined,
): ClusterOverview['findings'] {
  return message === undefined ? findings : [...findings, { kind: 'Unreadable', message }];
}
