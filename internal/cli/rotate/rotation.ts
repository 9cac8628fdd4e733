import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { ClusterContext, ClusterView } from '../../operations/cluster-view.ts';
import type { SpecChange } from '../../operations/operations.ts';
import type { RunOutcome } from '../../operations/run.ts';
import type { AccessList } from '../../rotation/access/model.ts';
import type { Settings } from '../../rotation/context.ts';
import type { Target } from '../open-target.ts';
import type { RotateFlags } from './request.ts';

/** A result as data for `-o json` and `-o yaml`, and as text. */
export interface Shown {
  readonly value: object;
  readonly text: string;
}

/** A plan, with the two things that a user can do with it. */
export interface ShownPlan extends Shown {
  readonly targets: readonly string[];
  /** After a leak: the access that the rotation leaves in place. */
  readonly access?: AccessList | undefined;
  /** Why the rotation cannot start now. */
  readonly blocked: { readonly message: string; readonly advice: string } | undefined;
  /** Whether the rotation replaces the user's talosconfig and kubeconfig. */
  readonly hasHandoff?: boolean;
  /** A better way to start, offered on a terminal once the plan is confirmed. */
  readonly recommendation?: (Pick<ShownPlan, 'start'> & { readonly question: string }) | undefined;
  dryRun(): Promise<Shown>;
  /** Stores the operation under this name. */
  start(name: string, annotations: Readonly<Record<string, string>>): Promise<TalosOperation>;
}

/** What one rotate command supplies to the flow that they all share. */
export interface Rotation {
  /** The subcommand, such as `rotate-ca`. Operation names are derived from it. */
  readonly command: string;
  /** Shown to anyone who finds the cluster locked. */
  readonly purpose: string;
  /** `given` holds the spec fields set on the command line, which also apply to a resumed operation. */
  readonly request: RotateFlags & { readonly given: SpecChange };
  readonly settings: Settings;
  /** Returns a result if there is no need to start a rotation. */
  notDue?(context: ClusterContext): Promise<Shown | undefined>;
  plan(context: ClusterContext): Promise<ShownPlan>;
  /** Returns the targets of the active operation. Errors: `refused` if this command cannot resume it. */
  checkResumable(operation: TalosOperation): readonly string[];
  /** The change to a resumed operation, if it is more than `request.given`. */
  resumed?(operation: TalosOperation, view: ClusterView): SpecChange | Promise<SpecChange>;
  /** Describes the completed rotation. The outcome has no observation if a controller ran it. */
  summary(outcome: RunOutcome, cluster: Target): Shown | Promise<Shown>;
}
