import {
  type Intent,
  type OperationSpec,
  type Remedies,
  type Remedy,
  resumeArgs,
} from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { adviceAbout } from './talosctl.ts';

/** Finds the remedies for a blocker. If it finds none, the general advice for the reason is the remedy. */
export type Adviser = (context: Context, blocker: Blocker) => readonly Remedy[];

/** The uid of an operation that is only being planned. */
export const DRAFT_UID = 'plan';

/** Whether the operation exists only as a plan, so that no `ichor operation` command can find it. */
export function isDraft({ observation }: Context): boolean {
  return observation.operation.metadata.uid === DRAFT_UID;
}

/** A remedy that the user must carry out by hand. */
export function fix(description: string): Remedy {
  return { action: 'fix', description };
}

/** The general advice for a blocker, with its commands aimed at the node that it is about. */
export function generalFix({ observation }: Context, { reason, machines, subject }: Blocker): Remedy {
  return fix(adviceAbout(reason, subject?.node ?? machines?.[0], observation.machines));
}

/** A field of the operation and its new value. `null` removes the field. */
export interface Setting {
  readonly field: `spec.${keyof OperationSpec}${string}`;
  readonly value: unknown;
}

/** A remedy that runs an ichor command. With `setting`, it includes the equivalent patch of the operation. */
export function run(description: string, args: readonly string[], setting?: Setting): Remedy {
  const remedy: Remedy = { action: 'run', description, args: [...args] };
  if (setting === undefined) return remedy;
  const patch = setting.field.split('.').reduceRight((inner, key) => ({ [key]: inner }), setting.value);
  return { ...remedy, field: setting.field, patch: JSON.stringify(patch) };
}

/** The way out of a pause. */
export const RESUME: Remedy = run('Resume the operation.', ['operation', 'resume'], {
  field: 'spec.paused',
  value: false,
});

/** A remedy that aborts an operation. */
export function runAbort(description: string, operation: string): Remedy {
  return { ...run(description, ['operation', 'abort', operation]), intent: { kind: 'abort', operation } };
}

/** A remedy that starts a repair. */
export function runRepair(
  description: string,
  options: Omit<Intent, 'kind' | 'operation'> = {},
  setting?: Setting,
): Remedy {
  const { approveNodes, excludeNodes, trustRetiredCa } = options;
  const args = [
    ...['config', 'apply'],
    ...(approveNodes ? ['--approve-node', approveNodes.join()] : []),
    ...(excludeNodes ? ['--exclude-node', excludeNodes.join()] : []),
    ...(trustRetiredCa ? ['--trust-retired-ca'] : []),
  ];
  return { ...run(description, args, setting), intent: { kind: 'repair', ...options } };
}

/** A change of the operation's options, as flags and as the field that they set. */
export interface OptionChange extends Setting {
  readonly flags: readonly string[];
}

/** A remedy that changes an option with `ichor operation resume`. */
export function resumeWith(context: Context, description: string, change: OptionChange): Remedy {
  return withOptions(context, ['operation', 'resume'], description, change);
}

/** A remedy that changes an option with the operation's own command, for flags that `operation resume` lacks. */
export function rotateWith(context: Context, description: string, change: OptionChange): Remedy {
  return withOptions(context, resumeArgs(context.observation.operation.spec), description, change);
}

function withOptions(context: Context, command: readonly string[], description: string, change: OptionChange): Remedy {
  const { flags, field } = change;
  if (isDraft(context)) return { action: 'rerun', description, args: [...flags], field };
  return run(description, [...command, ...flags], change);
}

/** The list, or the fallback if it is empty. */
export function orElse(remedies: readonly Remedy[], fallback: Remedy): Remedies {
  const [first = fallback, ...others] = remedies;
  return [first, ...others];
}

/** Points to the steps for a cluster that is left between two CAs, for which Ichor has no command. */
export const AFTER_TALOSCTL = 'If talosctl rotate-ca was interrupted, follow its section in docs/troubleshooting.md.';

/** talosctl writes its new talosconfig only once the old Talos CA is gone from every node. */
export const PRINTED_TALOSCONFIG =
  'An interrupted talosctl rotate-ca has printed the new talosconfig without writing it. In that case, save it from that output, and see docs/troubleshooting.md.';
