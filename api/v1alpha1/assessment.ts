import { z } from 'zod';
import { FINDING_REASONS } from './outage.ts';
import { type CommandText, Remedy, remedyText } from './remedy.ts';
import { RotationSpec, TARGETS } from './rotation.ts';
import { type RotationSource, sourceName } from './source.ts';
import { WorkloadOutcomes } from './workload-outcomes.ts';

/** What can be wrong with a cluster, most serious first. */
export const FINDING_KINDS = [
  'Exposed',
  'StoreOutdated',
  'Blocked',
  'Unfinished',
  'Unexported',
  'Drift',
  'Unconfirmed',
  'RebootRequired',
  'NotReady',
  'WorkloadFailing',
  'Unreadable',
] as const;

/** One thing that is wrong with a cluster. It holds no secret. */
export const Finding = z.strictObject({
  kind: z.enum(FINDING_KINDS),
  reason: z.enum(FINDING_REASONS).optional(),
  /** A human-readable clause, without a final period. */
  message: z.string(),
  /** The underlying error, which is shown only when the user asks for details. */
  detail: z.string().optional(),
  /** The kind of the finding that causes this one. Only the cause is shown as a notice. */
  causedBy: z.enum(FINDING_KINDS).optional(),
  targets: z.array(z.enum(TARGETS)).optional(),
  nodes: z.array(z.string()).optional(),
  operation: z.string().optional(),
});
export type Finding = z.infer<typeof Finding>;

/** The next step when no controller works on a cluster. */
export const CHECK_CONTROLLER = 'Check that a controller replica is ready, and read its log.';

/** The options of a rotation that a follow-up rotation must keep. */
export const KeptOptions = RotationSpec.pick({ to: true }).extend({ excludeNodes: z.array(z.string()).optional() });
export type KeptOptions = z.infer<typeof KeptOptions>;

/** What the user should do next. A step that starts a rotation also describes it as TalosOperation spec fields. */
export const NextStep = Remedy.extend({
  rotation: RotationSpec.optional(),
  excludeNodes: KeptOptions.shape.excludeNodes,
  /** The operation that the step acts on. */
  operation: z.string().optional(),
  /** Steps that exclude each other, when only a person can tell which is right. None of them is the default. */
  choices: z.array(Remedy.extend({ label: z.string() })).optional(),
});
export type NextStep = z.infer<typeof NextStep>;

/** A step as text, with a numbered line for each choice. */
export function stepText(step: NextStep, commandText?: CommandText): string {
  const choices = (step.choices ?? []).map(
    (choice, index) => `${index + 1}. ${choice.label}. ${remedyText(choice, commandText)}`,
  );
  return [remedyText(step, commandText), ...choices].join('\n');
}

/** How a store compares with its nodes. A cluster is healthy only if there are no findings. */
export const Assessment = z.strictObject({
  /** In the order of `FINDING_KINDS`. */
  findings: z.array(Finding),
  /** Present whenever there is a finding. */
  next: NextStep.optional(),
  /** What became of the workloads that rotations stopped or left running. Each that fails is also a finding. */
  workloads: WorkloadOutcomes.optional(),
});
export type Assessment = z.infer<typeof Assessment>;

/** The step that starts a rotation. */
export function rotationStep(
  description: string,
  request: Pick<RotationSpec, 'compromised'> & KeptOptions & { readonly targets: readonly (typeof TARGETS)[number][] },
): NextStep & { readonly args: string[] } {
  const { targets, compromised, to, excludeNodes = [] } = request;
  return {
    action: 'run',
    description: [description, ...sourceHint(to)].join(' '),
    args: [
      ...['cluster', 'rotate', ...(targets.length === TARGETS.length ? ['--all'] : ['--only', targets.join()])],
      ...(compromised ? ['--compromised'] : []),
      ...(to ? ['--to', sourceArgument(to)] : []),
      ...(excludeNodes.length > 0 ? ['--exclude-node', excludeNodes.join()] : []),
    ],
    rotation: { targets: [...targets], ...(compromised && { compromised }), ...(to && { to }) },
    ...(excludeNodes.length > 0 && { excludeNodes }),
  };
}

/** The sentence that explains `--to FILE` in a suggested command. Empty unless the command uses that placeholder. */
export function sourceHint(to: RotationSource | undefined): string[] {
  return to && sourceArgument(to) === 'FILE' ? [`FILE is a copy of ${sourceName(to)}.`] : [];
}

/**
 * The value of `--to` for a source bundle, or the placeholder `FILE` if its location is unknown. A piped bundle has no
 * path, and earlier releases stored only the file's name.
 */
function sourceArgument({ secretRef, path, name = '' }: RotationSource): string {
  if (secretRef) return `secret/${secretRef.name}${secretRef.key === undefined ? '' : `#${secretRef.key}`}`;
  return path ?? (/^\S+$/.test(name) ? name : 'FILE');
}
