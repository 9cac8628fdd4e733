import { ACCESS_OPTIONS, BUNDLE_OPTIONS, type Command, OUTPUT_OPTION, TARGET_OPTIONS } from '../command.ts';

/** `ichor cluster access` */
export const clusterAccess: Command = {
  path: ['cluster', 'access'],
  summary: 'list the access that a rotation does not remove',
  details:
    'Lists extra CAs and service-account keys, other bootstrap tokens, token Secrets, talos.dev ServiceAccounts, issued certificates, bindings to cluster-admin and unknown nodes. Exits with code 12 if something could not be checked.',
  argument: { name: '[NAME]', summary: 'the TalosCluster, or the cluster name that the nodes must report' },
  options: [...TARGET_OPTIONS, ...ACCESS_OPTIONS, ...BUNDLE_OPTIONS, OUTPUT_OPTION],
  async run(invocation) {
    const { showAccess } = await import('../clients/access.ts');
    return showAccess(invocation);
  },
};
