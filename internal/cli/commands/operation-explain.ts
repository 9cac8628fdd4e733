import { ACCESS_OPTIONS, BUNDLE_OPTIONS, type Command, OUTPUT_OPTION, TARGET_OPTIONS } from '../command.ts';

/** `ichor operation explain` */
export const operationExplain: Command = {
  path: ['operation', 'explain'],
  summary: 'explain the state of an operation and what to do next',
  argument: {
    name: '[NAME]',
    summary: 'the operation or its cluster (default: the one in progress, or else the newest)',
  },
  options: [
    ...TARGET_OPTIONS,
    { flags: '--stored', summary: 'use only the stored status; do not contact the nodes' },
    ...ACCESS_OPTIONS,
    ...BUNDLE_OPTIONS,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { explainOperation } = await import('../operation/explain.ts');
    return explainOperation(invocation);
  },
};
