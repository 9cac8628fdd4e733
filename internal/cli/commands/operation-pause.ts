import { BUNDLE_OPTIONS, type Command, OUTPUT_OPTION, TARGET_OPTIONS } from '../command.ts';

/** `ichor operation pause` */
export const operationPause: Command = {
  path: ['operation', 'pause'],
  summary: 'pause an operation before its next change',
  details: 'Ichor still waits for a reboot that it has already requested.',
  argument: { name: '[NAME]', summary: 'the operation or its cluster (default: the one in progress)' },
  options: [...TARGET_OPTIONS, ...BUNDLE_OPTIONS, OUTPUT_OPTION],
  async run(invocation) {
    const { setPaused } = await import('../operation/pause.ts');
    return setPaused(invocation, true);
  },
};
