import { ACCESS_OPTIONS, BUNDLE_OPTIONS, type Command, OUTPUT_OPTION, TARGET_OPTIONS } from '../command.ts';

/** `ichor operation retire-node` */
export const operationRetireNode: Command = {
  path: ['operation', 'retire-node'],
  summary: 'finish a key rotation without a permanently lost control plane',
  details: `Removes the node from etcd and Kubernetes. Refused if the node still answers, or if
the other control planes do not form a quorum. Replace the node after the rotation.`,
  argument: { name: '[NAME]', summary: 'operation name (default: the active one)' },
  options: [
    { flags: '--node <name>', summary: 'the lost control plane' },
    { flags: '--cancel', summary: 'withdraw the request for a node that has come back' },
    { flags: '-y, --yes', summary: 'skip the confirmation prompt' },
    ...TARGET_OPTIONS,
    ...ACCESS_OPTIONS,
    ...BUNDLE_OPTIONS,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { retireNode } = await import('../keys/retire-node.ts');
    return retireNode(invocation);
  },
};
