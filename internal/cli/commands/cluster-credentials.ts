import { ACCESS_OPTIONS, BUNDLE_OPTIONS, type Command, OUTPUT_OPTION, TARGET_OPTIONS } from '../command.ts';

/** `ichor cluster credentials` */
export const clusterCredentials: Command = {
  path: ['cluster', 'credentials'],
  summary: 'get the new talosconfig and kubeconfig during a rotation, or renew the current ones',
  details: `During a rotation, this verifies new credentials and writes them to talosconfig.new and
kubeconfig.new. With --acknowledge it lists what to do first, asks on a terminal, and
completes the hand-off. The rotation then continues.
At other times, it issues credentials that are missing or expire within 30 days.
If an old bundle was written over a directory's new one, it first restores that from
Ichor's copy or the last export. It never changes a node.`,
  argument: { name: '[NAME]', summary: 'the TalosCluster, or the cluster name that the nodes must report' },
  options: [
    ...TARGET_OPTIONS,
    {
      flags: '--acknowledge',
      summary: 'complete the hand-off: use the new credentials, and let the rotation continue',
    },
    { flags: '-y, --yes', summary: 'skip the confirmation prompt of --acknowledge' },
    { flags: '--merge', summary: 'also merge them into ~/.talos/config and ~/.kube/config' },
    {
      flags: '--endpoint <addresses>',
      summary: 'comma-separated control plane addresses, if there is no talosconfig',
      isList: true,
    },
    ...ACCESS_OPTIONS,
    ...BUNDLE_OPTIONS,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { showCredentials } = await import('../credentials/credentials-command.ts');
    return showCredentials(invocation);
  },
};
