import { BUNDLE_OPTIONS, type Command, OUTPUT_OPTION, TARGET_OPTIONS } from '../command.ts';

/** `ichor operation get` */
export const operationGet: Command = {
  path: ['operation', 'get'],
  summary: 'show one operation',
  argument: {
    name: '[NAME]',
    summary: 'the operation or its cluster (default: the one in progress, or else the newest)',
  },
  options: [...TARGET_OPTIONS, ...BUNDLE_OPTIONS, OUTPUT_OPTION],
  async run(invocation) {
    const { getOperation } = await import('../operation/get.ts');
    return getOperation(invocation);
  },
};
