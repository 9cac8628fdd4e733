import { splitOwner } from '../../../pkg/kube/workloads/owner-name.ts';
import type { DrainedPod, Outage } from './model.ts';

/** How long a pod gets to give up its volumes. The kubelet retries an unmount at intervals of up to two minutes. */
const UNMOUNT_MS = 180_000;

/** How far a workload's own terminating pods on a node explain its outage. */
export interface OldPods {
  /** All that it lacks is waiting for them. Each keeps its name, its room or its claims from one successor. */
  readonly areAwaited: boolean;
  /** They are awaited and do not stop, so only the reboot can bring the workload back. */
  readonly areStuck: boolean;
  /**
   * It has no other pod on the node, and they are as many as it lacks. The reboot takes nothing more from it, and ends
   * whatever they still hold, such as a lock.
   */
  readonly areAll: boolean;
}

/** Judges the old pods of a workload among the `pods` of a node. They never explain another replica that is down. */
export function oldPodsOf({ owner, state, missing, newPods, hasRun }: Outage, pods: readonly DrainedPod[]): OldPods {
  function explain(some: readonly DrainedPod[]): boolean {
    // A ReplicaSet creates a pod beside the one that it replaces.
    if (newPods === undefined) return some.length > 0 && !['Deployment', 'ReplicaSet'].includes(splitOwner(owner).kind);
    const inTheWay = some.filter(({ occupies }) => occupies === 'claims' || (occupies && state === 'unplaced'));
    return !hasRun && inTheWay.length >= missing;
  }
  const own = pods.filter((pod) => pod.owner === owner);
  const old = own.filter((pod) => pod.state === 'terminating');
  const stuck = old.filter(
    ({ hasStopped, occupies, stoppingMs = 0 }) => hasStopped && (occupies !== 'claims' || stoppingMs >= UNMOUNT_MS),
  );
  return {
    areAwaited: explain(old),
    areStuck: explain(stuck),
    areAll: own.length >= missing && own.every(({ occupies }) => occupies),
  };
}
