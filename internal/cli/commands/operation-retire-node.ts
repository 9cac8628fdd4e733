import { ACCESS_OPTIONS, BUNDLE_OPTIONS, type Command, OUTPUT_OPTION, TARGET_OPTIONS } from '../command.ts';

/** `ichor operation retire-node` */
export const operationRetireNode: Command = {
  path: ['operation', 'retire-node'],
  summary: 'remove a permanently lost control plane, so that the operation can finish',
  details: `Removes the node from etcd and Kubernetes. Refused if the node still answers, or if
the other control planes do not form a quorum. The operation then finishes with the remaining
control planes. If two remain, each reboot interrupts the Kubernetes API. With --replace it waits
for a new control plane instead; ichor operation join-config prepares the config.`,
  argument: { name: '[NAME]', summary: 'the operation or its cluster (default: the active one)' },
  options: [
    { flags: '--node <name>', summary: 'the lost control plane' },
    { flags: '--replace', summary: 'wait for a replacement before continuing' },
    { flags: '--cancel', summary: 'withdraw the request for a node that has come back' },
    { flags: '-y, --yes', summary: 'skip the confirmation prompt' },
    ...TARGET_OPTIONS,
    ...ACCESS_OPTIONS,
    ...BUNDLE_OPTIONS,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { retireNode } = await import('../operation/retire-node.ts');
    return retireNode(invocation);
  },
};
