import type { JoinFingerprints } from '../../../pkg/pki/index.ts';
import type { Reading, RefusalProof } from '../observation.ts';

/** The join secrets of one node. A secret that the node does not have is absent. */
export interface NodeJoin {
  readonly config: JoinFingerprints;
  /** What trustd, the kubelet and discovery run with. */
  readonly loaded: JoinFingerprints;
  readonly usesKubeSpan: boolean;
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
  /** Whether the old bootstrap token still has its Secret. Read together with the probes. */
  readonly hasOldSecret?: Reading<boolean> | undefined;
  /** The old and the new tokens, tried on every control plane. Read once every node has the new ones. */
  readonly probes?: readonly RefusalProof[] | undefined;
}
