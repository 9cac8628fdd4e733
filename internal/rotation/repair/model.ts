import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import type { JoinTarget } from '../../../pkg/pki/index.ts';
import type { Observation } from '../observation.ts';
import type { StaleJoin } from './join.ts';

/** A config that was sent to a node and is not verified yet. */
export interface SentConfig {
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly targets: readonly CaTarget[];
  readonly join?: readonly JoinTarget[] | undefined;
  /** The kube-apiserver containers that must be replaced. */
  readonly apiServers: readonly string[];
  /** The node used a revoked etcd CA. If etcd started with that CA, only a reboot brings it back. */
  readonly mayNeedReboot: boolean;
}

/** The control plane that is being drained or rebooted. */
export interface Reboot {
  readonly node: string;
  readonly bootId: string;
  readonly since: number;
  readonly sentAt?: number | undefined;
}

/**
 * What `ichor config apply` must remember across runs. Nodes are keyed by boot ID: it is known even while Kubernetes is
 * down, and any reboot makes the entry obsolete.
 */
export interface RepairRecord {
  /** Fingerprints of the CAs of abandoned rotations. */
  readonly abandoned: readonly string[];
  /** Boots whose etcd may have loaded a revoked CA. etcd reads its trusted CAs only when it starts. */
  readonly rebootRequired: readonly string[];
  readonly sent: Readonly<Record<string, SentConfig>>;
  readonly reboot?: Reboot | undefined;
  /** IDs of replaced bootstrap tokens whose Secrets are still to be deleted. */
  readonly staleTokenIds?: readonly string[] | undefined;
}

/** Everything that a repair decision depends on. */
export interface RepairInput {
  readonly observation: Observation;
  readonly record: RepairRecord;
  /** CAs that no node should trust, by fingerprint. */
  readonly revoked: ReadonlyMap<string, 'retired' | 'abandoned'>;
  /** The fingerprint of each CA in the bundle. */
  readonly current: Readonly<Record<CaTarget, string>>;
  /** By node name. */
  readonly join: ReadonlyMap<string, StaleJoin>;
  /** Leaves reboots to the user. */
  readonly skipReboots: boolean;
}

/** One change to the cluster. */
export type RepairEffect =
  | {
      readonly kind: 'restore-config';
      readonly machine: string;
      readonly targets: readonly CaTarget[];
      readonly join: readonly JoinTarget[];
    }
  | { readonly kind: 'revoke-bootstrap-tokens'; readonly ids: readonly string[]; readonly recordAfter: RepairRecord }
  | { readonly kind: 'cordon' | 'drain' | 'reboot' | 'uncordon'; readonly machine: string }
  | { readonly kind: 'reset-authentication'; readonly uid: string };

/** The next step. A `record` is stored before its `effect` is sent. `refuse` will not pass by waiting. */
export type RepairDecision =
  | { readonly kind: 'act'; readonly message: string; readonly effect?: RepairEffect; readonly record?: RepairRecord }
  | { readonly kind: 'wait' | 'refuse'; readonly message: string }
  | { readonly kind: 'done' };
