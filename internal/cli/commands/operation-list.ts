import { BUNDLE_OPTIONS, type Command, OUTPUT_OPTION, TARGET_OPTIONS } from '../command.ts';

/** `ichor operation list` */
export const operationList: Command = {
  path: ['operation', 'list'],
  summary: 'list the operations of a cluster',
  argument: { name: '[NAME]', summary: 'name of the cluster' },
  options: [...TARGET_OPTIONS, ...BUNDLE_OPTIONS, OUTPUT_OPTION],
  async run(invocation) {
    const { listOperations } = await import('../operation/list.ts');
    return listOperations(invocation);
  },
};
