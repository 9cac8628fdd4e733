import type { Target } from '../../../api/v1alpha1/index.ts';
import { KEEP_TRUSTED_OPTION } from '../clients/flags.ts';
import type { Command } from '../command.ts';
import { clusterRotateCa } from './cluster-rotate-ca.ts';
import { clusterRotateKey } from './cluster-rotate-key.ts';

/** The values of `--only`, copied from the API module so that printing the help does not load it. */
const TARGETS: readonly Target[] = [
  'talos',
  'kubernetes',
  'etcd',
  'kubernetes-aggregator',
  'etcd-encryption',
  'service-account',
  'talos-token',
  'bootstrap-token',
  'cluster-identity',
];

/**
 * Matches the options that select targets in `rotate-ca` and `rotate-key`. `rotate` inherits all their other options.
 */
const NOT_SHARED = /^--(ca|key|all)\b(?!-)/;

const SHARED = [...clusterRotateCa.options, ...clusterRotateKey.options].filter(
  ({ flags }, index, all) => !NOT_SHARED.test(flags) && all.findIndex((other) => other.flags === flags) === index,
);

/** `ichor cluster rotate` */
export const clusterRotate: Command = {
  path: ['cluster', 'rotate'],
  summary: 'rotate any or all of the nine secrets together',
  details: `Shows one plan and asks for confirmation. The targets share their config changes and restarts.
Up to Talos 1.14, the etcd CA reboots each control plane two or three times. From 1.15, it normally needs no reboot.
Without --all or --only, it resumes the rotation in progress.

Examples:
  ichor cluster rotate --dir prod --all --compromised
  ichor cluster rotate --dir prod --to next.sops.yaml
  ichor cluster rotate --dir prod --only talos-token,bootstrap-token`,
  argument: { name: '[NAME]', summary: 'the TalosCluster, or the cluster name that the nodes must report' },
  options: [
    { flags: '--all', summary: 'rotate all nine secrets' },
    {
      flags: '--only <targets>',
      summary: `comma-separated secrets to rotate: ${TARGETS.join(', ')}`,
      isList: true,
      listOf: TARGETS,
    },
    {
      flags: '--to <source>',
      summary:
        'rotate the secrets that differ to those of your own bundle: FILE[#NAME], - for standard input, or secret/NAME[#KEY] with the controller',
      completes: 'file',
    },
    {
      flags: '--compromised',
      summary:
        "the old secrets have leaked: invalidate tokens, restart workloads, purge etcd's history, keep no old bundle",
    },
    {
      flags: '--approve-node <names>',
      summary: 'with --compromised, let a node that appeared later receive the new secrets',
      isList: true,
    },
    {
      flags: '--accept-mesh-interruption',
      summary: 'with KubeSpan, allow one trial of the new cluster identity, which interrupts the traffic between nodes',
    },
    KEEP_TRUSTED_OPTION,
    ...SHARED,
  ],
  async run(invocation) {
    const { rotate } = await import('../rotate/flow.ts');
    return rotate(invocation, 'rotate');
  },
};
