import type { JoinFingerprints } from '../../../pkg/pki/index.ts';
import type { Reading, RefusalProof } from '../observation.ts';

/** The join secrets of one node. A secret that the node does not have is absent. */
export interface NodeJoin {
  readonly config: JoinFingerprints;
  /** What trustd, the kubelet and discovery run with. */
  readonly loaded: JoinFingerprints;
  readonly usesKubeSpan: boolean;
  /** The KubeSpan state. Read only if the node uses KubeSpan and the cluster identity is a target. */
  readonly mesh?: MeshReading | undefined;
  /**
   * Why the node's saved config differs from its running one, if this operation's trial or staged token is the only
   * cause.
   */
  readonly unsaved?: 'trial' | 'staged' | undefined;
}

/** The KubeSpan state of one node. */
export interface MeshReading {
  /** `isCurrent`: the last handshake came after the node had loaded its cluster identity. */
  readonly peers: readonly { readonly label: string; readonly isUp: boolean; readonly isCurrent: boolean }[];
  /** What its discovery client has just failed with, if anything. Read until the node has the new identity. */
  readonly discoveryError: Reading<string | undefined> | undefined;
  /**
   * The address of the node's Node object or etcd member, if it is in KubeSpan's IPv6 prefix. That prefix is derived
   * from the cluster ID.
   */
  readonly meshAddress: string | undefined;
}

/** What `joinrotation.yaml` says. */
export interface JoinRecord {
  /** UID of the operation that wrote it. */
  readonly owner: string | undefined;
  readonly old: JoinFingerprints;
  readonly new: JoinFingerprints;
}

/** The join secrets of the cluster as a whole. */
export interface JoinObservation {
  readonly record: Reading<JoinRecord | undefined>;
  readonly bundle: JoinFingerprints;
  /** The operation is stored in the cluster that it rotates. */
  readonly isInside?: boolean | undefined;
  /** Whether the old bootstrap token still has its Secret. Read from its first deletion on. */
  readonly hasOldSecret?: Reading<boolean> | undefined;
  /** Whether the new bootstrap token has no Secret. Read if a probe finds that it does not work. */
  readonly lacksNewSecret?: boolean | undefined;
  /** The old and the new tokens, tried on every control plane. Read once every node has the new ones. */
  readonly probes?: readonly RefusalProof[] | undefined;
}
