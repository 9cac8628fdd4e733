import { BUNDLE_OPTIONS, type Command, KUBERNETES_OPTIONS, OUTPUT_OPTION } from '../command.ts';

/** `ichor cluster register` */
export const clusterRegister: Command = {
  path: ['cluster', 'register'],
  summary: 'register a cluster with the controller, from a cluster directory or a talosconfig',
  details: `Creates a TalosCluster and the Secret NAME-bundle, which holds the decrypted bundle.
With a talosconfig alone, Ichor reads the bundle from a control plane (role os:admin).
Running it again updates the endpoints. It never overwrites a Secret that has different keys.`,
  argument: { name: '[NAME]', summary: 'name of the TalosCluster (default: the name that the nodes report)' },
  options: [
    {
      flags: '--dir <directory>',
      summary: 'cluster directory to register (default: the current directory, or ./NAME)',
      completes: 'directory',
    },
    {
      flags: '--talosconfig <file>',
      summary: 'talosconfig to use if there is no directory (default: $TALOSCONFIG or ~/.talos/config)',
      completes: 'file',
    },
    { flags: '--talos-context <name>', summary: 'talosconfig context (default: the current context)' },
    {
      flags: '--secrets <file>',
      summary: 'secrets file to use with the talosconfig, or - for standard input',
      completes: 'file',
    },
    {
      flags: '--endpoint <addresses>',
      summary: "comma-separated control plane addresses for the controller (default: the talosconfig's)",
      isList: true,
    },
    {
      flags: '--proxy-url <url>',
      summary: 'proxy through which the controller reaches the cluster, without a password',
    },
    { flags: '--offline', summary: 'do not compare the bundle with a control plane' },
    ...KUBERNETES_OPTIONS,
    { flags: '-y, --yes', summary: 'skip the confirmation prompt' },
    ...BUNDLE_OPTIONS,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { register } = await import('../kubernetes/register.ts');
    return register(invocation);
  },
};
