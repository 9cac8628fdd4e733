import { ACCESS_OPTIONS, BUNDLE_OPTIONS, type Command, OUTPUT_OPTION, TARGET_OPTIONS } from '../command.ts';

/** `ichor operation join-config` */
export const operationJoinConfig: Command = {
  path: ['operation', 'join-config'],
  summary: 'prepare the machine config of a node that joins during a rotation',
  details: `Takes the config that you would normally give the node, and changes only its secrets to
those of the current stage. Apply the result with talosctl -n ADDRESS apply-config --insecure.
It holds private keys, and is out of date once the rotation has moved on by two stages. If no
control plane answers, the stage comes from the store. It also works after an import in
mid-rotation.`,
  argument: { name: '[NAME]', summary: 'the operation or its cluster (default: the active one)' },
  options: [
    { flags: '--from <file>', summary: "the node's config, generated from secrets.yaml", completes: 'file' },
    { flags: '--to <file>', summary: 'the new file to write', completes: 'file' },
    ...TARGET_OPTIONS,
    ...ACCESS_OPTIONS,
    ...BUNDLE_OPTIONS,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { writeJoinConfig } = await import('../operation/join-config.ts');
    return writeJoinConfig(invocation);
  },
};
