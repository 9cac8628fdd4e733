import type { Command, OptionSpec } from './command.ts';

/** The headings of a long help text, in order, with the options under each. Any other option comes first. */
const GROUPS: Readonly<Record<string, string>> = {
  'What to rotate': 'all only to ca key if-older-than',
  'After a leak': 'compromised approve-node keep-trusted',
  Running: 'dry-run yes follow timeout await-approval approve previous-bundle take-over settle',
  'Workloads and clients':
    'restart-workloads restart-policy skip-workload root-ca-bundle token-overlap old-tokens wait-for-clients waive-client',
  'Nodes and reboots':
    'exclude-node worker-batch-size drain drain-timeout reboots reboot-mode ignore-storage evacuation-hook accept-mesh-interruption',
  'Encryption in etcd':
    'provider kms resources key-name retain-keys keep-retired-keys rewriter rewrite-rate purge-history no-purge-history',
  'Which cluster': 'dir kubeconfig context namespace cluster credentials-dir identity recipient',
  Network: 'k8s-endpoint node-address unreachable-endpoints',
  Output: 'verbose output log metrics-file',
};

/** The heading of the options that are in no group. */
export const UNGROUPED = 'Options';

/** Options are grouped under headings only if there are at least this many. */
const GROUPED_FROM = 16;

/** A command's options by heading. No heading is empty. */
export function optionGroups({ options }: Command): (readonly [heading: string, options: readonly OptionSpec[]])[] {
  if (options.length < GROUPED_FROM) return [[UNGROUPED, options]];
  const grouped = Object.entries(GROUPS).map(([heading, names]) => {
    const members = names.split(' ').flatMap((name) => options.filter((option) => longNameOf(option) === name));
    return [heading, members] as const;
  });
  const others = options.filter((option) => !grouped.some(([, members]) => members.includes(option)));
  return [[UNGROUPED, others] as const, ...grouped].filter(([, members]) => members.length > 0);
}

/** The long name of an option, such as `output` for `-o, --output <format>`. */
export function longNameOf({ flags }: OptionSpec): string | undefined {
  return /--([\w-]+)/.exec(flags)?.[1];
}
