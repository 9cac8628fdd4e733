import type { Registry } from 'prom-client';
import type { OperationResource, TalosCluster, TalosMachine } from '../../api/v1alpha1/resources/index.ts';
import type { Clock } from '../../pkg/clock/index.ts';
import type { KubeClient } from '../../pkg/kube/index.ts';
import type { Connections } from '../engine/index.ts';
import type { LogPace } from '../operations/workloads/log-pace.ts';
import type { Settings } from '../rotation/context.ts';
import type { Management, ObjectName } from '../store/kubernetes/index.ts';
import type { Logger } from '../telemetry/index.ts';
import type { ReadingDemand } from './cluster/demand.ts';
import type { EventRecorder } from './events.ts';
import type { Informer } from './informer.ts';
import type { Leases } from './leases.ts';

export interface ControllerOptions {
  readonly management: Management;
  /** The only namespaces to watch. All if absent. */
  readonly namespaces?: readonly string[] | undefined;
  /** Unique to this process. Leases and Events name it. */
  readonly identity: string;
  readonly clock: Clock;
  /** How to reach the managed clusters. */
  readonly connections: Connections;
  readonly log: Logger;
  readonly settings: Settings;
  /** How often the nodes of an idle cluster are read. */
  readonly resyncMs: number;
  /** The only programs that `spec.evacuationHook` may name. */
  readonly allowedHooks: readonly string[];
  /** The environment variables that hooks run with. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** For crash tests: called before an operation's first reboot request, after the node's boot ID is recorded. */
  readonly beforeFirstReboot?: (() => void) | undefined;
}

/** What every reconciler shares. */
export interface ControllerContext extends ControllerOptions {
  readonly client: KubeClient;
  /** Aborts at shutdown. */
  readonly signal: AbortSignal;
  readonly clusters: Informer<TalosCluster>;
  readonly machines: Informer<TalosMachine>;
  readonly operations: Informer<OperationResource>;
  readonly leases: Leases;
  readonly events: EventRecorder;
  readonly registry: Registry;
  readonly logPace: LogPace;
  readonly demand: ReadingDemand;
}

/** One control loop. It runs on every replica, once the shared caches are filled. */
export interface Reconciler {
  readonly name: string;
  readonly concurrency: number;
  readonly runsWithOutdatedCrds?: boolean;
  /** Subscribes to the changes that call for a reconcile. */
  watch(enqueue: (object: ObjectName) => void): void;
  /** Returns the milliseconds until the next run, or nothing to wait for a change. */
  reconcile(object: ObjectName): Promise<number | undefined>;
}
