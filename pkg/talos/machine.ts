import type { Certificate, CertificateAndKey, Secret } from '../pki/index.ts';
import type { TalosLogs } from './calls/logs.ts';
import type { Resource, ResourceEvent, ResourceKind } from './resource.ts';

/** Options for one call. */
export interface CallOptions {
  /** Aborting resets the stream, so the node sees the cancellation. The call rejects with kind `cancelled`. */
  readonly signal?: AbortSignal;
  /** Timeout for the whole call, including connecting. Default: the client's deadline for this kind of call. */
  readonly deadlineMs?: number;
  /**
   * Open a new connection for this call and close it afterwards. An open connection is never verified again, so every
   * check of trust needs this.
   */
  readonly fresh?: boolean;
}

/** Default deadlines in milliseconds. */
export interface Deadlines {
  /** Calls that read one item, including a kubeconfig. Default 10,000. */
  readonly readMs: number;
  /** Calls that change the node (apply, reboot, forfeit leadership, restart). Default 30,000. */
  readonly changeMs: number;
  /** Finite streams (snapshot, files, lists). Default 120,000. */
  readonly streamMs: number;
  /** Watches and events: how long one may last before it must be opened again. Default 600,000. */
  readonly watchMs: number;
}

/** The CAs that a client trusts, and its certificate. During a rotation `trust` holds the old and the new CA. */
export interface Identity {
  readonly trust: readonly Certificate[];
  readonly credentials: CertificateAndKey;
}

/** The node's Talos version. `tag` is like `v1.14.1`. `mode` is `metal`, `cloud`, `container` or `metal-agent`. */
export interface TalosVersion {
  readonly tag: string;
  readonly arch: string;
  readonly platform: string;
  readonly mode: string;
  readonly rbac: boolean;
}

/**
 * `active` is the running config, and `persistent` is the one for the next boot. They differ after a STAGED or TRY
 * apply. After a boot from disk, `persistent` is `not-found` until a config is applied. Until then, the disk holds the
 * config that was active at boot (seen on Talos 1.14.1).
 */
export type ConfigurationKind = 'active' | 'persistent';

/** The exact text of the last applied config, including comments. It is a Secret because it holds keys. */
export interface MachineConfiguration {
  readonly config: Secret<'machine-config'>;
  /** The COSI resource version. It increases with every apply, and restarts at 1 on every boot. */
  readonly version: bigint;
}

/**
 * The modes of ApplyConfiguration. There is no default, because an unset mode means REBOOT on the wire. Talos 1.14
 * rejects REBOOT as `unsupported`, and treats AUTO as NO_REBOOT.
 */
export type ApplyMode = 'REBOOT' | 'AUTO' | 'NO_REBOOT' | 'STAGED' | 'TRY';

export interface ApplyRequest {
  readonly config: Secret<'machine-config'>;
  readonly mode: ApplyMode;
  /** Validates and reports without changing anything. Does not end a pending TRY (seen on Talos 1.14.1). */
  readonly dryRun?: boolean;
  /** With TRY: the time after which the node rolls back automatically. */
  readonly tryTimeoutMs?: number;
}

export interface ApplyResult {
  /** The mode that the node used. */
  readonly mode: ApplyMode;
  readonly warnings: readonly string[];
  /** The node's description of what it did. For a dry run the diff is removed, because it holds keys. */
  readonly details: string;
  /** For a dry run only: whether the config differs from the node's. */
  readonly changes?: boolean;
}

/** One service of machined. Event times are in ms since the epoch. */
export interface ServiceStatus {
  readonly id: string;
  /** `Running`, `Waiting`, `Preparing`, `Stopping`, `Finished`, `Failed`, `Skipped`, … */
  readonly state: string;
  /** Whether the service is healthy. `undefined` if its health check has not run yet, or if it has none. */
  readonly healthy: boolean | undefined;
  readonly healthMessage: string;
  /** The service's state changes, newest last. At most 64. */
  readonly events: readonly { readonly state: string; readonly message: string; readonly at: number }[];
}

/** Text form of an etcd member ID: 16 lower-case hex digits. */
export type EtcdMemberId = string & { readonly __brand: 'EtcdMemberId' };

export interface EtcdMember {
  readonly id: EtcdMemberId;
  /** The member's name. Empty if the member was added but never started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly learner: boolean;
}

/** The status that this node's etcd member reports. */
export interface EtcdStatus {
  readonly memberId: EtcdMemberId;
  /** The ID of the etcd leader, or `undefined` if this member knows of none. */
  readonly leader: EtcdMemberId | undefined;
  readonly learner: boolean;
  readonly raftTerm: bigint;
  readonly raftIndex: bigint;
  readonly raftAppliedIndex: bigint;
  readonly databaseBytes: bigint;
  readonly databaseBytesInUse: bigint;
  readonly errors: readonly string[];
  readonly storageVersion: string;
}

export interface EtcdAlarm {
  readonly memberId: EtcdMemberId;
  readonly alarm: 'NOSPACE' | 'CORRUPT' | 'UNRECOGNIZED';
}

/** The etcd calls, which only a control plane serves. On a worker they fail as `unsupported`. */
export interface TalosEtcd {
  /** The member list according to this node's etcd member. */
  members(options?: CallOptions): Promise<readonly EtcdMember[]>;
  /** The status of this node's etcd member. Works without a quorum. */
  status(options?: CallOptions): Promise<EtcdStatus>;
  /** The active etcd alarms. A healthy cluster has none. */
  alarms(options?: CallOptions): Promise<readonly EtcdAlarm[]>;
  /**
   * Hands etcd leadership to another member and returns its name. Returns `undefined` if this node was not the leader.
   */
  forfeitLeadership(options?: CallOptions): Promise<string | undefined>;
  /** Removes another member that is lost. etcd refuses if the rest would have no quorum. */
  removeMember(id: EtcdMemberId, options?: CallOptions): Promise<void>;
  /** Rewrites this member's database without its free pages. The member serves nothing meanwhile. */
  defragment(options?: CallOptions): Promise<void>;
  /** A consistent snapshot, in chunks. It holds every Secret of the cluster. By default, only a stall times it out. */
  snapshot(options?: CallOptions): AsyncIterable<Uint8Array>;
}

/** How to reboot a node. `POWERCYCLE` skips kexec, and `FORCE` skips the graceful shutdown. */
export type RebootMode = 'DEFAULT' | 'POWERCYCLE' | 'FORCE';

/** One container of the CRI. `id` is `<ns>/<pod>` for a sandbox, `<ns>/<pod>:<container>:<short id>` otherwise. */
export interface ContainerStatus {
  readonly id: string;
  readonly podId: string;
  readonly name: string;
  readonly image: string;
  readonly pid: number;
  readonly status: string;
  readonly sandbox: boolean;
  /** The pod's UID, if this container is a pod sandbox. A static pod's UID changes when its manifest does. */
  readonly podUid?: string;
}

/** The node's time (`remote`), read between `sentAt` and `receivedAt` by our clock. All are in ms since the epoch. */
export interface MachineTime {
  readonly remote: number;
  readonly sentAt: number;
  readonly receivedAt: number;
}

/** A decoded event from the node. Types that the client does not know are reported as `other`. */
export type MachineEvent = { readonly id: string; readonly actorId: string } & (
  | {
      readonly type: 'sequence';
      readonly sequence: string;
      readonly action: 'NOOP' | 'START' | 'STOP';
      readonly error?: string;
    }
  | { readonly type: 'phase'; readonly phase: string; readonly action: 'START' | 'STOP' }
  | { readonly type: 'task'; readonly task: string; readonly action: 'START' | 'STOP' }
  | { readonly type: 'service'; readonly service: string; readonly action: string; readonly message: string }
  | {
      readonly type: 'machine-status';
      readonly stage: string;
      readonly ready: boolean;
      readonly unmet: readonly string[];
    }
  | { readonly type: 'other'; readonly typeUrl: string }
);

/** A client certificate that the node issued on request. */
export interface IssuedIdentity {
  readonly credentials: CertificateAndKey;
  /** The CAs to trust, as the node returned them. */
  readonly trust: readonly Certificate[];
}

/**
 * The Talos API of one node. Every call runs on the node that the client was created for, directly or through another
 * node's apid. Every call has a deadline, and none is retried. Failures are {@link TalosError}s.
 */
export interface TalosMachine {
  readonly name: string;
  readonly address: string;
  readonly port: number;

  version(options?: CallOptions): Promise<TalosVersion>;
  time(options?: CallOptions): Promise<MachineTime>;
  /** Has the node query an NTP server or a PTP device. Fails as `refused` if it gets no valid answer. */
  checkTimeServer(server: string, options?: CallOptions): Promise<void>;
  /** Reads the active or the persistent machine config. Needs os:admin. */
  configuration(which: ConfigurationKind, options?: CallOptions): Promise<MachineConfiguration>;
  /** Applies a machine config. Needs os:admin. Talos has no compare-and-set, so read the config back to verify it. */
  apply(request: ApplyRequest, options?: CallOptions): Promise<ApplyResult>;
  services(options?: CallOptions): Promise<readonly ServiceStatus[]>;
  /** Restarts a service. Talos allows this only for `kubelet` and `ext-*`. For others the call fails as `refused`. */
  restartService(id: string, options?: CallOptions): Promise<void>;
  /** Sends SIGTERM to apid, which closes every connection within 10 s. Talos starts it again 5 s after it exits. */
  restartApid(options?: CallOptions): Promise<void>;
  /** Sends SIGTERM to a container of `containers`, and SIGKILL after 10 s. Resolves when it has exited. */
  stopContainer(id: string, options?: CallOptions): Promise<void>;
  /** The command line of every process. Those of pods may hold secrets. */
  commandLines(options?: CallOptions): Promise<readonly string[]>;
  readonly etcd: TalosEtcd;
  /** Returns as soon as the node accepts the request. The actor ID identifies the events of this reboot. */
  reboot(mode: RebootMode, options?: CallOptions): Promise<{ readonly actorId: string }>;
  /** Reads the boot ID from COSI. Before 1.14 or in a container it reads the node's /proc, which needs os:admin. */
  bootId(options?: CallOptions): Promise<string>;
  /** Containers of the CRI namespace `k8s.io`. */
  containers(options?: CallOptions): Promise<readonly ContainerStatus[]>;

  /** One resource, `undefined` when it does not exist. `id` defaults to the kind's own. */
  get<Spec>(
    kind: ResourceKind<Spec>,
    options?: CallOptions & { readonly id?: string },
  ): Promise<Resource<Spec> | undefined>;
  list<Spec>(kind: ResourceKind<Spec>, options?: CallOptions): Promise<readonly Resource<Spec>[]>;
  /**
   * Yields the current state and then every change, until `signal` aborts, the deadline passes or the connection
   * breaks.
   */
  watch<Spec>(
    kind: ResourceKind<Spec>,
    options?: CallOptions & { readonly id?: string },
  ): AsyncIterable<ResourceEvent<Spec>>;

  /** An admin kubeconfig, issued for this call. Needs os:admin and a control plane. */
  kubeconfig(options?: CallOptions): Promise<Secret<'kubeconfig'>>;
  /** A client certificate with the given roles. Needs os:admin and a control plane. */
  issueClient(
    request: { readonly roles: readonly string[]; readonly ttlMs: number },
    options?: CallOptions,
  ): Promise<IssuedIdentity>;
  /** A regular file, up to `maxBytes` (default 32 MiB). Needs os:admin. */
  readFile(path: string, options?: CallOptions & { readonly maxBytes?: number }): Promise<Buffer>;
  /** The regular files below a directory, by relative path. Stop reading to end the call. An unreadable entry fails it. */
  filesBelow(
    root: string,
    options?: CallOptions,
  ): AsyncIterable<{ readonly path: string; readonly size: number; readonly modifiedAt: number }>;
  /** Streams the node's logs. Absent on a client that cannot stream. */
  readonly logs?: TalosLogs;
  /** Streams new events, preceded by the last `tail` past ones. A negative `tail` includes all retained events. */
  events(options?: CallOptions & { readonly tail?: number }): AsyncIterable<MachineEvent>;

  /** Replaces the trusted CAs and the client certificate. The next call reconnects, and calls in flight finish. */
  use(identity: Identity): void;
  /** Closes the connection, so that the next call opens a new one. Use it after a reboot. */
  reconnect(): void;
  /** Closes the client. Calls in flight are cancelled, and later calls fail. */
  close(): void;
}
