import { BUNDLE_OPTIONS, type Command, OUTPUT_OPTION, TARGET_OPTIONS } from '../command.ts';
import { REBOOTS_OPTION } from '../workload-options.ts';

/** `ichor cluster verify` */
export const clusterVerify: Command = {
  path: ['cluster', 'verify'],
  summary: 'test Ichor on a spare cluster; this rotates every secret and reboots the control planes',
  details: `Rotates each CA, kills Ichor during a rotation, aborts a rotation, and runs "cluster rotate --all
--compromised". It watches the cluster throughout and tries the old secrets itself. Asks before
each disruptive step and writes a report that contains no keys.

Steps: before, etcd, etcd-after, aggregator, interrupted, hand-off, machine-off, all, after.`,
  argument: { name: '[NAME]', summary: 'the TalosCluster, or the cluster name that the nodes must report' },
  options: [
    ...TARGET_OPTIONS,
    { flags: '-y, --yes', summary: 'do not ask before each disruptive step' },
    { flags: '--only <steps>', summary: 'comma-separated steps to run; most need "before"', isList: true },
    {
      flags: '--reports <directory>',
      summary:
        'where to write the report and an encrypted etcd snapshot (default: lane-TIME in the cluster or credentials directory)',
      completes: 'directory',
    },
    {
      flags: '--power-off <command>',
      summary: 'shell command that powers off the node named in $1 (default: ask you)',
    },
    { flags: '--power-on <command>', summary: 'shell command that powers it on again' },
    {
      flags: '--kill-controller <command>',
      summary: 'shell command that kills the controller, for the step "interrupted"',
    },
    { ...REBOOTS_OPTION, summary: 'passed to the rotations of the steps "etcd" and "all" (default: needed)' },
    ...BUNDLE_OPTIONS,
    OUTPUT_OPTION,
  ],
  async run(invocation) {
    const { verifyCluster } = await import('../verify/verify.ts');
    return verifyCluster(invocation);
  },
};
