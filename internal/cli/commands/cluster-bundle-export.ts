import { BUNDLE_OPTIONS, type Command, OUTPUT_OPTION, TARGET_OPTIONS } from '../command.ts';

/** `ichor cluster bundle-export` */
export const clusterBundleExport: Command = {
  path: ['cluster', 'bundle-export'],
  summary: 'export the secrets bundle',
  details: `Formats:
  original        the stored file, still encrypted if it is
  talosctl        decrypted, in the layout of talosctl gen secrets
  terraform       the same file, and the commands that load it into a Terraform state
  terraform-json  decrypted JSON of Terraform's machine_secrets, if no resource holds them
  cluster-api     the Secrets of a Cluster API Cluster, and the commands that apply them
  changed-fields  decrypted JSON of the fields that rotations changed, for a password manager

For a TalosCluster, the original format also includes the keys of a rotation in progress,
and clears the BundleBackupStale condition. The other formats are refused while a rotation
has replaced a secret on the nodes, but not yet in the bundle. If no control plane answers
then, the talosctl format has the secrets of the stored stage, for a restore.

The file gets mode 0600. Keys are never printed to a terminal.`,
  argument: { name: '[NAME]', summary: 'the TalosCluster, or a cluster directory below this one' },
  options: [
    ...TARGET_OPTIONS,
    { flags: '--to <file>', summary: 'file to write, or - for a pipe (default: a new file here)', completes: 'file' },
    {
      flags: '--format <format>',
      summary: 'what to export',
      choices: ['original', 'talosctl', 'terraform', 'terraform-json', 'cluster-api', 'changed-fields'],
      default: 'original',
    },
    {
      flags: '--recipient <keys>',
      summary: 'encrypt the export for these age recipients (comma-separated)',
      isList: true,
    },
    { flags: '--force', summary: 'replace an earlier export' },
    ...BUNDLE_OPTIONS,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { runExport } = await import('../export/export-bundle.ts');
    return runExport(invocation);
  },
};
