import { ACCESS_OPTIONS, BUNDLE_OPTIONS, type Command, OUTPUT_OPTION, TARGET_OPTIONS } from '../command.ts';

/** `ichor cluster status` */
export const clusterStatus: Command = {
  path: ['cluster', 'status'],
  summary: 'show secrets, nodes, drift and the operation in progress',
  argument: { name: '[NAME]', summary: 'the TalosCluster, or the cluster name that the nodes must report' },
  options: [
    ...TARGET_OPTIONS,
    { flags: '-v, --verbose', summary: 'also show raw errors, and the findings that follow from another' },
    {
      flags: '--check',
      summary:
        'exit with code 11 on any finding or a certificate near expiry, and with 12 while a workload is pending or unverified',
    },
    { flags: '--expiry-days <days>', summary: 'with --check: how near an expiry must be to fail (default: 30)' },
    {
      flags: '--metrics-file <file>',
      summary: 'write the findings and the expiry of certificates for the Prometheus textfile collector',
      completes: 'file',
    },
    ...ACCESS_OPTIONS,
    ...BUNDLE_OPTIONS,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { showStatus } = await import('../status/status.ts');
    return showStatus(invocation);
  },
};
