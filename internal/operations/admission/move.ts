import type { NextStep, Reason, Remedy, TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import type { Blocker } from '../../rotation/decision.ts';
import type { NamedNode } from '../../rotation/membership/exclusions.ts';
import type { Observation } from '../../rotation/observation.ts';
import type { RefusedTarget } from '../../rotation/refused-targets.ts';
import type { SpecChange } from '../operations.ts';
import type { ApplyRequest } from '../recovery/draft-repair.ts';
import type { RotationRequest } from '../request.ts';

/** Something that a user, the controller or a leak response asks Ichor to do. */
export type Move = Rotate | Repair | ReplaceExpired | Resume | Abort | Backup | Export | IssueCredentials;

/** Starts an operation. The controller also starts a stored repair this way. */
export interface Rotate {
  readonly kind: 'rotate';
  /** The operation to start: either a draft that is not stored yet, or a stored operation that has not started. */
  readonly operation: TalosOperation;
  /** The bundle to rotate to, if the store has no copy of it yet. */
  readonly source?: SecretsBundle | undefined;
  /** Set if Ichor only considers advising it. That lists no pod's files. */
  readonly isAdvice?: boolean;
  /** The cluster state as observed for this operation, if the caller has already read it. */
  readonly observation?: Observation | undefined;
  /**
   * Runs the checks that are too costly to repeat: the etcd storage check and a rehearsal of the rotation. `found` is
   * the blocker that the preflight has found, if any.
   */
  readonly trial?: (found: Blocker | undefined) => Promise<Blocker | undefined>;
}

/** Starts or resumes `ichor config apply`. */
export interface Repair {
  readonly kind: 'repair';
  readonly request: ApplyRequest;
}

/** Replaces the Kubernetes CA or the etcd CA after it has expired. `request` is for the repair that follows. */
export interface ReplaceExpired {
  readonly kind: 'replace-expired';
  readonly request: ApplyRequest;
}

/** Continues or pauses an operation, with these changes to its spec. */
export interface Resume {
  readonly kind: 'resume';
  readonly operation: TalosOperation;
  readonly change?: SpecChange | undefined;
  /** The options of the rotate command, if the user resumes the operation with such a command. */
  readonly request?: RotationRequest | undefined;
  /** The nodes as last seen, to check an exclusion against if the cluster cannot be read. */
  readonly knownNodes?: (() => Promise<readonly NamedNode[]>) | undefined;
}

/** Deletes an operation, which rolls back one that is in progress. */
export interface Abort {
  readonly kind: 'abort';
  readonly operation: TalosOperation;
}

/** Backs up etcd. */
export interface Backup {
  readonly kind: 'backup';
}

/** Exports the bundle for another tool. The default format is never refused: it may hold the only copy of a key. */
export interface Export {
  readonly kind: 'export';
}

/** Renews admin credentials, merges them into the user's files, or takes part in the hand-off of `operation`. */
export interface IssueCredentials {
  readonly kind: 'credentials';
  readonly action: 'renew' | 'merge' | 'download' | 'acknowledge';
  readonly operation: TalosOperation | undefined;
}

/** A recommended next step. `move` is the action that Ichor would run for it, and is absent for a manual step. */
export interface AdvisedStep {
  readonly advice: NextStep;
  readonly move?: Move;
  /** The option to add to the refused command, if the advice is to run that command again. */
  readonly option?: Remedy;
  /** Whether the step rotates fewer secrets than the user asked for. A list of remedies gives every cure before it. */
  readonly omitsTargets?: boolean;
}

/** Why an action is refused. Nothing has changed. */
export interface Refusal {
  readonly reason: Reason;
  readonly message: string;
  /** The recommended next steps, best first. */
  readonly first: readonly [AdvisedStep, ...AdvisedStep[]];
  /** Text that a command prints instead of the list of next steps. A function gets the sentence that says what has not changed. */
  readonly advice?: string | ((unchanged: string) => string);
  /** The cause of the error that a command throws. */
  readonly cause?: Error | undefined;
  /** Whether the engine's own preflight check would find the same problem. */
  readonly isPreflight?: boolean;
  /** The secrets that this cluster cannot rotate, if it could rotate the others. */
  readonly limits?: readonly RefusedTarget[];
}
