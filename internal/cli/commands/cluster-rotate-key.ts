import type { KeyTarget } from '../../../api/v1alpha1/index.ts';
import { CLIENT_OPTIONS } from '../clients/flags.ts';
import {
  ACCESS_OPTIONS,
  BUNDLE_OPTIONS,
  type Command,
  OUTPUT_OPTION,
  RECIPIENT_OPTION,
  TAKE_OVER_OPTION,
  TARGET_OPTIONS,
  TIMEOUT_OPTION,
} from '../command.ts';
import { EXCLUDE_NODE_OPTION, SKIP_WORKLOAD_OPTION } from '../workload-options.ts';
import { clusterRotateCa } from './cluster-rotate-ca.ts';

/** The values of `--key`, copied from the API module so that printing the help does not load it. */
const TARGETS: readonly KeyTarget[] = ['etcd-encryption', 'service-account'];

/** Matches the options that this command reuses from `rotate-ca`. */
const SHARED = /--(yes|verbose|dry-run|previous-bundle|log|metrics-file)\b/;

/** `ichor cluster rotate-key` */
export const clusterRotateKey: Command = {
  path: ['cluster', 'rotate-key'],
  summary: 'rotate the etcd encryption key or the service-account key',
  details: `Shows a plan, then restarts the API servers one at a time. No node is rebooted.
Needs Talos 1.14 and Kubernetes 1.34 or later. Run the same command to resume.

Examples:
  ichor cluster rotate-key --dir prod --all
  ichor cluster rotate-key --dir prod --resources configmaps --purge-history
  ichor cluster rotate-key --dir prod --if-older-than 2160h --yes`,
  argument: { name: '[NAME]', summary: 'the TalosCluster, or the cluster name that the nodes must report' },
  options: [
    {
      flags: '--key <targets>',
      summary: 'keys to rotate, comma-separated: etcd-encryption (default), service-account',
      isList: true,
      listOf: TARGETS,
    },
    { flags: '--all', summary: 'rotate both keys' },
    {
      flags: '--provider <name>',
      summary: 'encryption provider (default: the current one)',
      choices: ['secretbox', 'aescbc', 'aesgcm', 'kms'],
    },
    { flags: '--kms <name=endpoint>', summary: 'encrypt with this KMS v2 plugin' },
    { flags: '--resources <names>', summary: 'more resources to encrypt, comma-separated', isList: true },
    {
      flags: '--key-name <name>',
      summary:
        'name of the new encryption key (default: the current name, unless the provider changes or old keys are retained)',
    },
    { flags: '--retain-keys <count>', summary: 'old encryption keys to leave on the nodes for reading (default: 0)' },
    {
      flags: '--keep-retired-keys <count>',
      summary: 'retired keys to keep in the store; older ones are pruned (default: all)',
    },
    {
      flags: '--rewriter <name>',
      summary: 'what rewrites stored objects (default: direct)',
      choices: ['direct', 'storage-version-migration'],
    },
    { flags: '--rewrite-rate <count>', summary: 'most objects to rewrite per second (default: 1000)' },
    {
      flags: '--purge-history',
      summary: 'compact and defragment etcd, so that the old key opens nothing in a new snapshot',
    },
    { flags: '--no-purge-history', summary: 'when resuming, finish without the purge' },
    {
      flags: '--restart-workloads',
      summary: 'restart all workloads instead of waiting for their tokens to be renewed',
    },
    {
      flags: '--restart-policy <policy>',
      summary: 'which workloads to restart for a new service-account key (default: needed)',
      choices: ['system', 'needed', 'rolling', 'never'],
    },
    SKIP_WORKLOAD_OPTION,
    EXCLUDE_NODE_OPTION,
    {
      flags: '--token-overlap <duration>',
      summary: 'least time that both service-account keys are valid before and after the switch',
    },
    {
      flags: '--old-tokens <choice>',
      summary: 'what to do about old tokens that may be in use (default: wait)',
      choices: ['wait', 'invalidate'],
    },
    { flags: '--await-approval', summary: 'stop after Accepting, before the new keys are used' },
    { flags: '--approve', summary: 'resume a rotation that is waiting for approval' },
    {
      flags: '--if-older-than <duration>',
      summary: 'do nothing if the secrets were rotated more recently, for example 168h',
    },
    { flags: '--follow', summary: 'keep running while the rotation waits for approval' },
    { flags: '--settle <duration>', summary: 'labs only: limit the wait for tokens, 1s to 120s' },
    ...clusterRotateCa.options.filter(({ flags }) => SHARED.test(flags)),
    ...TARGET_OPTIONS,
    ...CLIENT_OPTIONS,
    TIMEOUT_OPTION,
    TAKE_OVER_OPTION,
    ...ACCESS_OPTIONS,
    ...BUNDLE_OPTIONS,
    RECIPIENT_OPTION,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { rotate } = await import('../rotate/flow.ts');
    return rotate(invocation, 'rotate-key');
  },
};
