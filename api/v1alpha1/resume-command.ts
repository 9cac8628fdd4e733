import type { OperationSpec } from './operation.ts';

/** The ichor command that runs each type of operation. */
export const RESUME_COMMANDS = {
  CARotation: 'cluster rotate',
  KeyRotation: 'cluster rotate',
  Rotation: 'cluster rotate',
  Repair: 'config apply',
} as const satisfies Record<OperationSpec['type'], string>;

/** The command that resumes an operation, as a list of arguments. */
export function resumeArgs({ type }: Pick<OperationSpec, 'type'>): string[] {
  return RESUME_COMMANDS[type].split(' ');
}
