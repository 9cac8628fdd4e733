import { BUNDLE_OPTIONS, type Command, OUTPUT_OPTION } from '../command.ts';

/** `ichor cluster import` */
export const clusterImport: Command = {
  path: ['cluster', 'import'],
  summary: 'create a cluster directory from a secrets file or a running cluster',
  details: `--secrets accepts a secrets bundle, an export, a Terraform or OpenTofu state, a Cluster API Secret
or a control plane config, plain or encrypted with SOPS or age. Ichor compares it with the cluster.
Without --secrets, Ichor reads the bundle from the control planes, which requires the os:admin role.
In the middle of a rotation it reads every node, and prints the command that leads to a clean state.

A talhelper or topf directory needs no import: pass it to any command with --dir.`,
  argument: { name: '[NAME]', summary: 'cluster name, and the directory to create unless --dir is set' },
  options: [
    { flags: '--dir <directory>', summary: 'cluster directory to create', completes: 'directory' },
    { flags: '--secrets <file>', summary: 'file that holds the secrets, or - for standard input', completes: 'file' },
    {
      flags: '--talosconfig <file>',
      summary: 'talosconfig to read (default: $TALOSCONFIG, or ~/.talos/config)',
      completes: 'file',
    },
    { flags: '--context <name>', summary: 'talosconfig context (default: the current one)' },
    {
      flags: '--recipient <keys>',
      summary: 'encrypt the bundle for these age recipients (comma-separated)',
      isList: true,
    },
    { flags: '--offline', summary: 'do not compare --secrets or NAME with the cluster' },
    ...BUNDLE_OPTIONS,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { importCluster } = await import('../import/import-cluster.ts');
    return importCluster(invocation);
  },
};
