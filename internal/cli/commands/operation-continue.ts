import { CLIENT_OPTIONS, KEEP_TRUSTED_OPTION } from '../clients/flags.ts';
import {
  BUNDLE_OPTIONS,
  type Command,
  EVACUATION_HOOK_OPTION,
  OUTPUT_OPTION,
  TARGET_OPTIONS,
  UNREACHABLE_OPTION,
} from '../command.ts';
import { WORKLOAD_OPTIONS } from '../workload-options.ts';

/** `ichor operation resume` */
export const operationContinue: Command = {
  path: ['operation', 'resume'],
  alias: 'continue',
  summary: 'resume a paused or blocked operation',
  details:
    'The controller or the running ichor process picks it up. If neither is running, run the\nrotate command again.',
  argument: { name: '[NAME]', summary: 'the operation or its cluster (default: the one in progress)' },
  options: [
    ...TARGET_OPTIONS,
    UNREACHABLE_OPTION,
    EVACUATION_HOOK_OPTION,
    ...WORKLOAD_OPTIONS,
    ...CLIENT_OPTIONS,
    KEEP_TRUSTED_OPTION,
    ...BUNDLE_OPTIONS,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { setPaused } = await import('../operation/pause.ts');
    return setPaused(invocation, false);
  },
};
