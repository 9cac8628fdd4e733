import { type KeptOptions, TARGETS, type TalosOperation, type Target } from '../../../api/v1alpha1/index.ts';
import type { ExposedSecret } from '../../engine/leaks/exposure.ts';
import type { WrongLabel } from '../../rotation/membership/role-labels.ts';
import type { Drift } from '../../rotation/repair/model.ts';
import type { LostRotation } from '../../store/lost-rotation.ts';
import type { PartialRotation } from '../../store/source-bundle.ts';
import type { NodeReach } from '../recovery/down-nodes.ts';
import type { LeftOut } from './left-out.ts';

/** The facts about a cluster that come from its store. */
export interface Stored {
  /** The path of the cluster directory. Absent for a TalosCluster. */
  readonly directory?: string | undefined;
  readonly underWay?: TalosOperation | undefined;
  /** The operations that never started because the cluster failed their preflight. They block no other operation. */
  readonly unstarted?: readonly TalosOperation[];
  /** The rotation records that no operation is using. */
  readonly stranded: readonly { readonly name: string; readonly targets: readonly Target[] }[];
  readonly lost?: LostRotation | undefined;
  readonly partial?: PartialRotation | undefined;
  /** The source bundle and node exclusions of the last rotation, if it was aborted or split into parts. */
  readonly kept?: KeptOptions | undefined;
}

/** An unhealthy etcd member, an alarm, a lost quorum, or a list of members that differs from the control planes. */
export interface EtcdFault {
  readonly kind: 'member' | 'alarm' | 'quorum' | 'membership';
  readonly reason?: 'QuorumLost' | 'NodeUnreachable';
  readonly node?: string;
  readonly message: string;
  readonly detail?: string;
  /** Whether the member's process does not run. */
  readonly isStopped?: boolean;
}

/** The health of etcd, the API servers and the Nodes. */
export interface Components {
  readonly etcd?: readonly EtcdFault[];
  /** The nodes that Kubernetes reports as not Ready, and those whose API server says that it is not ready. */
  readonly notReady: readonly { readonly name: string; readonly isApiServer: boolean }[];
  /** The control planes whose Talos API answers, but whose API server does not. */
  readonly silentApiServers?: readonly { readonly name: string; readonly error: string }[];
  /** The control planes or endpoints whose Talos API could not be read. */
  readonly unreadPlanes?: readonly string[];
  readonly hasReadyApiServer?: boolean;
  /** The address of each node that could be read, by name. */
  readonly addresses?: ReadonlyMap<string, string>;
}

/** How the nodes differ from the store. */
export interface Compared extends Components {
  /** The secrets for which the store is not known to be current. */
  readonly outdated: readonly Target[];
  /** The outdated secrets for which the control planes, rather than the store, may have the older value. */
  readonly unordered?: readonly Target[];
  /** The secrets for which both the store and the control planes have reverted to a value that a rotation replaced. */
  readonly revived?: readonly Target[];
  readonly exposed: readonly ExposedSecret[];
  /** The leaked secrets that the store still holds, if no control plane could be read to look for them. */
  readonly presumed?: readonly Target[];
  readonly drift: readonly Drift[];
  readonly rebootRequired: readonly string[];
  readonly unconfirmed: readonly string[];
  readonly unread: readonly string[];
  readonly reach?: readonly NodeReach[];
  /** The unread nodes that answer, but with a Talos CA that this store cannot use. */
  readonly untrusted: readonly string[];
  readonly controlPlanes: readonly string[];
  readonly workers: readonly string[];
  readonly wrongLabels?: readonly WrongLabel[];
  /** Why the list of nodes may be incomplete. */
  readonly incomplete?: string | undefined;
  /** Whether no node and no endpoint answers at all. */
  readonly isUnreachable?: boolean;
  /** Whether each of them failed with a timeout. */
  readonly isSlow?: boolean;
  /** Whether no control plane answers, so that the nodes cannot be listed. */
  readonly hasNoPlane?: boolean;
  readonly leftOut?: LeftOut | undefined;
}

/** The targets of these secrets, each once and in the usual order. */
export function targetsOf(exposed: readonly ExposedSecret[]): Target[] {
  return TARGETS.filter((target) => exposed.some((each) => each.target === target));
}
