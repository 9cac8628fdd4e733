import { z } from 'zod';
import { CLAUSES } from './clauses.ts';
import { adviceFor, type Reason } from './reasons.ts';

/** What a remedy does, for code that must tell remedies apart. Descriptions and arguments are only for printing. */
export const Intent = z.strictObject({
  /** `exclude` continues without some workers, and `rejoin` brings back those that a rotation left out. */
  kind: z.enum(['abort', 'repair', 'exclude', 'rejoin']),
  /** The operation to abort. */
  operation: z.string().optional(),
  approveNodes: z.array(z.string()).optional(),
  excludeNodes: z.array(z.string()).optional(),
  trustRetiredCa: z.boolean().optional(),
});

/** See the schema of the same name. */
export type Intent = z.infer<typeof Intent>;

/** One way to unblock an operation. Each remedy is sufficient alone: they are alternatives, listed best first. */
export const Remedy = z.strictObject({
  /**
   * The kind of remedy. `run` runs an ichor command, and `rerun` repeats the refused command with more options. `fix`
   * is a manual step that `description` explains. The others, except for `wait`, act on `node`.
   */
  action: z.enum([
    'wait',
    'run',
    'rerun',
    'fix',
    'power-on',
    'reboot',
    'uncordon',
    'remove',
    'replace',
    'add-control-plane',
    'copy-secrets',
    'lend-token',
  ]),
  /** When and how to apply the remedy, in full sentences. It does not repeat the command. */
  description: z.string(),
  node: z.string().optional(),
  /**
   * For `copy-secrets`, the control plane to copy from. For `lend-token`, the control plane that temporarily gets the
   * Talos token of `node`.
   */
  controlPlane: z.string().optional(),
  /** The arguments after `ichor`, without those that select the cluster. */
  args: z.array(z.string()).optional(),
  /** The field of the operation that the command sets. */
  field: z.string().optional(),
  /** The JSON merge patch of the operation that sets that field as the command does. */
  patch: z.string().optional(),
  intent: Intent.optional(),
});

/** See the schema of the same name. */
export type Remedy = z.infer<typeof Remedy>;

/** A non-empty list: every blocked operation has at least one remedy. */
export type Remedies = readonly [Remedy, ...Remedy[]];

/** Turns a remedy's arguments into a command line. A store may need another command for the same remedy. */
export type CommandText = (args: readonly string[], remedy?: Remedy) => string;

/** The command of a remedy, if it has one. */
export function remedyCommand(remedy: Remedy, commandText: CommandText = plainCommand): string | undefined {
  return remedy.action !== 'rerun' && remedy.args !== undefined ? commandText(remedy.args, remedy) : undefined;
}

function plainCommand(args: readonly string[]): string {
  return `ichor ${args.join(' ')}`;
}

/** What to do, as text: the remedies, or the general advice for the reason if there are none. */
export function adviceText(
  { reason, remedies = [] }: { readonly reason: Reason; readonly remedies?: readonly Remedy[] | undefined },
  commandText?: CommandText,
): string {
  const texts = remedies.map((remedy) => remedyText(remedy, commandText));
  if (texts.length <= 1) return texts[0] ?? adviceFor(reason);
  return ['Do one of these:', ...texts.map((text, index) => `${index + 1}. ${text}`)].join('\n');
}

/** One remedy as text. */
export function remedyText(remedy: Remedy, commandText?: CommandText): string {
  const { action, description, args = [] } = remedy;
  if (action === 'rerun') return `${description} ${CLAUSES.rerun.cli} ${args.join(' ')}`;
  const command = remedyCommand(remedy, commandText);
  return command === undefined ? description : `${description} Run: ${command}`;
}
