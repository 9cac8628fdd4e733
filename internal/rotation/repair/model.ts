import type { CaTarget, JoinTarget, KeyTarget, Target } from '../../../api/v1alpha1/index.ts';
import type { Observation, Reading } from '../observation.ts';
import type { KeyNames } from './key-names.ts';

/** The owner name on cordons from earlier releases, in which `config apply` repaired nodes without an operation. */
export const LEGACY_OWNER = 'config-apply';

/**
 * Repair state that is kept between operations. Nodes are identified by boot ID, which is known even while Kubernetes
 * is down.
 */
export interface RepairRecord {
  /** The CAs of rotations that earlier releases aborted, by fingerprint. The history now records those. */
  readonly abandoned: readonly string[];
  /** The boot IDs of nodes whose etcd may have loaded a revoked CA. etcd reads its trusted CAs only when it starts. */
  readonly rebootRequired: readonly string[];
  /**
   * The boot IDs of nodes that used a revoked etcd CA. If etcd started with that CA, it stays down until a reboot, even
   * with the right config.
   */
  readonly rebootIfDown: readonly string[];
  /** IDs of replaced bootstrap tokens whose Secrets are still to be deleted. */
  readonly staleTokenIds: readonly string[];
  /** The last restore of etcd that a repair noticed, and the kubelets that still run from before it. */
  readonly restore?: { readonly etcdStartedAt: number; readonly kubelets: readonly string[] } | undefined;
  /** What an earlier release left in mid-repair. See legacy.ts. */
  readonly legacy?: {
    /** Unverified applies by boot ID, with the kube-apiservers that must be replaced. */
    readonly sent: Readonly<
      Record<string, { readonly apiServers: readonly string[]; readonly mayNeedReboot: boolean }>
    >;
    readonly reboot?:
      | { readonly node: string; readonly bootId: string; readonly sentAt?: number | undefined }
      | undefined;
  };
}

/** A difference from the bundle, on a node or in a Kubernetes object. `line` reads `SUBJECT, TARGET: difference`. */
export type Drift = Readonly<{ machine?: string; target?: Target; line: string }>;

/** A key or join secret on a node that is not the bundle's. */
export interface SecretDrift extends Drift {
  readonly machine: string;
  readonly target: KeyTarget | JoinTarget;
  /** The fingerprint of the node's value, or of each of its encryption keys. */
  readonly found: readonly string[];
  /** The ID of the node's bootstrap token, if that is what drifted. Talos has created a Secret for that token. */
  readonly bootstrapTokenId: string | undefined;
  readonly hasKubeSpan: boolean;
}

/** The extra state that Ichor observes for a repair. */
export interface RepairObservation {
  readonly record: RepairRecord;
  /** CAs that no node should trust, by fingerprint. */
  readonly revoked: ReadonlyMap<string, 'retired' | 'abandoned'>;
  /** The secrets whose value in the bundle a rotation has replaced. */
  readonly replaced?: readonly Target[];
  /** The fingerprint of each CA in the bundle. */
  readonly current: Readonly<Record<CaTarget, string>>;
  readonly secrets: readonly SecretDrift[];
  /** By control plane, the replaced and abandoned service-account keys that it accepts beside its signing key. */
  readonly oldSigners?: ReadonlyMap<string, readonly string[]>;
  /** Fingerprints of the encryption keys that may be removed from a node, because the store has them. */
  readonly expendableKeys: ReadonlySet<string>;
  /** By node, the join secrets whose loaded value is not the bundle's. */
  readonly unloaded: ReadonlyMap<string, readonly JoinTarget[]>;
  /** Nodes that answer, but whose secrets could not be read, with the reason. */
  readonly unread: ReadonlyMap<string, string>;
  /** Fingerprints of the keys and join secrets that the store's own history shows to be older than the bundle's. */
  readonly earlier: ReadonlySet<string>;
  /** The IDs of old bootstrap tokens that still have a Secret, and that no control plane uses. */
  readonly oldTokenIds?: Reading<readonly string[]> | undefined;
  /** Control planes with a retired key or key name that objects may need. A key rotation removes it, not the repair. */
  readonly withOldKeys?: readonly string[];
  /**
   * The names that the repair gives the current encryption key. Absent while a control plane has a retired key that
   * objects may need.
   */
  readonly keyNames?: KeyNames | undefined;
}

/** A context, or anything else with an observation of a repair. */
export interface Seen {
  readonly observation: Observation;
}

/** The repair's part of an observation. Throws if the operation is not a repair. */
export function repairOf({ observation }: Seen): RepairObservation {
  if (observation.repair === undefined) throw new Error('the observation is not that of a repair');
  return observation.repair;
}

/** The drift of the nodes that the repair works on, which leaves out excluded workers. */
export function secretDriftsOf(seen: Seen): SecretDrift[] {
  const names = new Set(seen.observation.machines.map(({ name }) => name));
  return repairOf(seen).secrets.filter(({ machine }) => names.has(machine));
}
