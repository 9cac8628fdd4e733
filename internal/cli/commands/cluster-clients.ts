import { ACCESS_OPTIONS, BUNDLE_OPTIONS, type Command, OUTPUT_OPTION, TARGET_OPTIONS } from '../command.ts';

/** `ichor cluster clients` */
export const clusterClients: Command = {
  path: ['cluster', 'clients'],
  summary: 'list who has used the Kubernetes and Talos APIs',
  details:
    'Reads the audit log of every control plane and the apid log of every node. During a rotation it also shows who still uses an old credential. Exits with code 12 if a log could not be read in full.',
  argument: { name: '[NAME]', summary: 'the TalosCluster, or the cluster name that the nodes must report' },
  options: [
    ...TARGET_OPTIONS,
    { flags: '--since <when>', summary: 'a duration such as 90m or 7d, or a time (default: all that the logs hold)' },
    { flags: '--all', summary: "also list Ichor and the cluster's own components" },
    ...ACCESS_OPTIONS,
    ...BUNDLE_OPTIONS,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { showClients } = await import('../clients/clients.ts');
    return showClients(invocation);
  },
};
