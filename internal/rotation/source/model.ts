import type { CaTarget, Target } from '../../../api/v1alpha1/index.ts';
import type { Certificate } from '../../../pkg/pki/index.ts';

/** Why one secret of the source bundle cannot be used. */
export interface SourceProblem {
  readonly target: Target;
  readonly field: string;
  readonly problem: string;
  /** Set if this problem makes the source bundle unusable even when the operation leaves this secret out. */
  readonly refusesBundle?: boolean;
}

/** A CA in which the source bundle differs from the cluster's. */
export interface SourceCa {
  readonly target: CaTarget;
  readonly field: string;
  readonly old: Certificate;
  readonly new: Certificate;
}

/** The bundle that `spec.rotation.to` names, compared with the cluster's. It holds no secrets. */
export interface SourceReading {
  readonly differing: readonly Target[];
  /** Set if this rotation generates interim secrets, and a second rotation then installs those of the source. */
  readonly isInterim?: boolean;
  readonly problems: readonly SourceProblem[];
  readonly cas: readonly SourceCa[];
  /** The differing keys that have the generic PEM label `PRIVATE KEY`. */
  readonly pkcs8: readonly { readonly target: Target; readonly field: string }[];
}
