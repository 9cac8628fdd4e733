import {
  BUNDLE_OPTIONS,
  type Command,
  EVACUATION_HOOK_OPTION,
  OUTPUT_OPTION,
  TARGET_OPTIONS,
  UNREACHABLE_OPTION,
} from '../command.ts';
import { WORKLOAD_OPTIONS } from '../workload-options.ts';

/** `ichor operation continue` */
export const operationContinue: Command = {
  path: ['operation', 'continue'],
  alias: 'resume',
  summary:
    'let an operation go on that is paused, or that holds for endpoints nobody here can reach or for its evacuation hook',
  details: 'The process that runs it goes on by itself; where none runs, ichor cluster rotate-ca takes it up.',
  argument: { name: '[NAME]', summary: 'the operation; by default the one under way' },
  options: [
    ...TARGET_OPTIONS,
    UNREACHABLE_OPTION,
    EVACUATION_HOOK_OPTION,
    ...WORKLOAD_OPTIONS,
    ...BUNDLE_OPTIONS,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { setPaused } = await import('../operation/pause.ts');
    return setPaused(invocation, false);
  },
};
