import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import { CLIENT_OPTIONS } from '../clients/flags.ts';
import {
  ACCESS_OPTIONS,
  BUNDLE_OPTIONS,
  type Command,
  EVACUATION_HOOK_OPTION,
  OUTPUT_OPTION,
  RECIPIENT_OPTION,
  TAKE_OVER_OPTION,
  TARGET_OPTIONS,
  TIMEOUT_OPTION,
  UNREACHABLE_OPTION,
  VERBOSE_OPTION,
} from '../command.ts';
import { WORKLOAD_OPTIONS } from '../workload-options.ts';

/**
 * The values of `--ca`. The list is a copy of the API module's, so that printing the help does not load that module. A
 * test checks that the lists match.
 */
const TARGETS: readonly CaTarget[] = ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator'];

/** `ichor cluster rotate-ca` */
export const clusterRotateCa: Command = {
  path: ['cluster', 'rotate-ca'],
  summary: 'rotate the CAs of a running cluster',
  details: `Shows a plan and asks for confirmation. The default is the Talos and Kubernetes API CAs.
Up to Talos 1.14, rotating the etcd CA reboots each control plane twice, one at a time, and
a third time if Ichor cannot verify that its etcd serves the new certificate. From 1.15, it
normally needs no reboot. Workers are not rebooted.

Run the command again to resume an interrupted rotation with the same new CAs.
The rotation keeps its options unless you set them again.
Take an etcd snapshot first (ichor etcd backup now).

Examples:
  ichor cluster rotate-ca --dir prod --dry-run
  ichor cluster rotate-ca --dir prod --all
  ichor cluster rotate-ca --dir prod --ca talos --exclude-node w3`,
  argument: { name: '[NAME]', summary: 'the TalosCluster, or the cluster name that the nodes must report' },
  options: [
    {
      flags: '--ca <targets>',
      summary: `comma-separated CAs to rotate: ${TARGETS.join(', ')}`,
      isList: true,
      listOf: TARGETS,
    },
    { flags: '--all', summary: 'rotate all four CAs' },
    ...TARGET_OPTIONS,
    VERBOSE_OPTION,
    { flags: '-y, --yes', summary: 'skip the confirmation prompt' },
    {
      flags: '--follow',
      summary: 'keep running through the hand-off; with --yes, complete it automatically',
    },
    {
      flags: '--dry-run',
      summary: 'show the plan and have the nodes and an API server validate each change without applying it',
    },
    {
      flags: '--restart-workloads',
      summary:
        'restart all workloads for a new Kubernetes CA or service-account key (same as --restart-policy rolling)',
    },
    ...WORKLOAD_OPTIONS,
    {
      flags: '--previous-bundle <choice>',
      summary: 'what to do with the old bundle at the end (default: archive)',
      choices: ['archive', 'remove'],
    },
    {
      flags: '--settle <duration>',
      summary: 'settle time, 1s to 120s (default: 120s); for labs only, and repeat it when resuming',
    },
    { ...UNREACHABLE_OPTION, summary: `${UNREACHABLE_OPTION.summary} (default: verify indirectly)` },
    {
      flags: '--worker-batch-size <count>',
      summary: 'workers to update at once after the first (default: a tenth of them, at least 5)',
    },
    EVACUATION_HOOK_OPTION,
    ...CLIENT_OPTIONS,
    TIMEOUT_OPTION,
    TAKE_OVER_OPTION,
    ...ACCESS_OPTIONS,
    ...BUNDLE_OPTIONS,
    RECIPIENT_OPTION,
    { flags: '--log <file>', summary: 'append every decision to this file as JSON lines', completes: 'file' },
    {
      flags: '--metrics-file <file>',
      summary: 'write metrics to this file for the Prometheus textfile collector',
      completes: 'file',
    },
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { rotate } = await import('../rotate/flow.ts');
    return rotate(invocation, 'rotate-ca');
  },
};
