import type { OperationSpec } from '../../api/v1alpha1/index.ts';
import { LONGEST_DRAIN_TIMEOUT_SECONDS } from '../../api/v1alpha1/nodes.ts';
import { CliError } from './cli-error.ts';
import { type Command, flag, list, type OptionSpec, type OptionValues, text } from './command.ts';
import { secondsOf } from './duration.ts';

const RESTART_POLICIES = {
  system: 'System',
  needed: 'Needed',
  rolling: 'Rolling',
  wait: 'Wait',
  never: 'Never',
} as const;
const BUNDLE_CHOICES = { publish: 'Publish', skip: 'Skip' } as const;
const DRAIN_CHOICES = { auto: 'Auto', always: 'Always', never: 'Never' } as const;
const REBOOT_CHOICES = { always: 'Always', needed: 'Needed' } as const;
const REBOOT_MODES = { default: 'Default', powercycle: 'PowerCycle' } as const;

/** The option that excludes a node, shared by all rotate commands. */
export const EXCLUDE_NODE_OPTION: OptionSpec = {
  flags: '--exclude-node <names>',
  summary:
    'workers or stray Nodes to continue without; a worker that misses a Talos CA rotation must be reset at its console',
  isList: true,
};

/** The option that skips a workload, shared by all rotate commands. */
export const SKIP_WORKLOAD_OPTION: OptionSpec = {
  flags: '--skip-workload <names>',
  summary:
    'workloads that Ichor does not restart or wait for, as NAMESPACE/KIND/NAME or NAMESPACE/NAME; a reboot erases their emptyDirs without asking',
  isList: true,
};

/** The option that says when control planes reboot, shared with `cluster verify`. */
export const REBOOTS_OPTION: OptionSpec = {
  flags: '--reboots <when>',
  summary:
    'when to reboot control planes for a new etcd CA; a new rotation uses needed, which spares those on which Talos restarts etcd itself, from 1.15',
  choices: Object.keys(REBOOT_CHOICES),
};

/** Options that decide what a CA rotation does to pods and nodes. They can be changed while it runs. */
export const WORKLOAD_OPTIONS: NonNullable<Command['options']> = [
  {
    flags: '--restart-policy <policy>',
    summary:
      'which workloads to restart for a new Kubernetes CA or service-account key; a new rotation uses needed (those that may use the API), or rolling after a leak',
    choices: Object.keys(RESTART_POLICIES),
  },
  SKIP_WORKLOAD_OPTION,
  {
    flags: '--root-ca-bundle <choice>',
    summary: 'keep both Kubernetes CAs in every kube-root-ca.crt during the rotation; a new rotation uses publish',
    choices: Object.keys(BUNDLE_CHOICES),
  },
  {
    flags: '--drain <when>',
    summary:
      'drain a control plane before its reboot; a new rotation uses auto (not on a single node); with never, a reboot erases emptyDirs without asking',
    choices: Object.keys(DRAIN_CHOICES),
  },
  {
    flags: '--drain-timeout <duration>',
    summary: 'how long a drain may go without progress before Ichor uncordons the node; a new rotation uses 5m',
  },
  REBOOTS_OPTION,
  {
    flags: '--reboot-mode <mode>',
    summary: 'how to reboot control planes; powercycle goes through the firmware instead of kexec',
    choices: Object.keys(REBOOT_MODES),
  },
  {
    flags: '--ignore-storage <names>',
    summary: 'Ceph health checks and Longhorn volumes that reboots do not wait for, as namespace/name, or all',
    isList: true,
  },
  EXCLUDE_NODE_OPTION,
];

/** The spec fields set by `WORKLOAD_OPTIONS` and `--restart-workloads`. Errors: `usage`. */
export function workloadOptionsOf(
  options: OptionValues,
): Partial<
  Pick<
    OperationSpec,
    | 'restartWorkloads'
    | 'skipWorkloads'
    | 'rootCaBundle'
    | 'drain'
    | 'drainTimeoutSeconds'
    | 'reboots'
    | 'rebootMode'
    | 'ignoreStorage'
    | 'excludeNodes'
  >
> {
  const choice = <T>(name: string, choices: Readonly<Record<string, T>>): T | undefined =>
    choices[text(options, name) ?? ''];
  const isRolling = flag(options, 'restartWorkloads');
  const restartWorkloads = choice('restartPolicy', RESTART_POLICIES) ?? (isRolling ? 'Rolling' : undefined);
  if (isRolling && restartWorkloads !== 'Rolling') {
    throw new CliError('usage', '--restart-workloads means --restart-policy rolling; give only one of them');
  }
  const rootCaBundle = choice('rootCaBundle', BUNDLE_CHOICES);
  const drain = choice('drain', DRAIN_CHOICES);
  const reboots = choice('reboots', REBOOT_CHOICES);
  const rebootMode = choice('rebootMode', REBOOT_MODES);
  const ignoreStorage = list(options, 'ignoreStorage');
  const malformed = ignoreStorage?.find((name) => !/^(all|[^/]+\/[^/]+)$/.test(name));
  if (malformed !== undefined)
    throw new CliError('usage', `--ignore-storage takes namespace/name or all, not ${JSON.stringify(malformed)}`);
  const excluded = list(options, 'excludeNode');
  return {
    ...(restartWorkloads && { restartWorkloads }),
    ...skipsOf(options),
    ...(rootCaBundle && { rootCaBundle }),
    ...(drain && { drain }),
    ...drainTimeoutOf(text(options, 'drainTimeout')),
    ...(reboots && { reboots }),
    ...(rebootMode && { rebootMode }),
    ...(ignoreStorage && { ignoreStorage: [...ignoreStorage] }),
    ...(excluded && { excludeNodes: [...new Set(excluded)] }),
  };
}

function drainTimeoutOf(given: string | undefined): Pick<OperationSpec, 'drainTimeoutSeconds'> {
  if (given === undefined) return {};
  const drainTimeoutSeconds = secondsOf('--drain-timeout', given);
  if (drainTimeoutSeconds >= 1 && drainTimeoutSeconds <= LONGEST_DRAIN_TIMEOUT_SECONDS) return { drainTimeoutSeconds };
  throw new CliError('usage', `--drain-timeout must be between 1s and 24h, not ${given}`);
}

function skipsOf(options: OptionValues): Pick<OperationSpec, 'skipWorkloads'> {
  const names = list(options, 'skipWorkload');
  const malformed = names?.find((name) => !/^[^/\s]+(\/[^/\s]+){1,3}$/.test(name));
  if (malformed === undefined) return names ? { skipWorkloads: [...new Set(names)] } : {};
  throw new CliError(
    'usage',
    `--skip-workload takes NAMESPACE/KIND/NAME or NAMESPACE/NAME, not ${JSON.stringify(malformed)}`,
  );
}
