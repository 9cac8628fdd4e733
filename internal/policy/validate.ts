import { unknownIn, unknownProblem } from '../../api/v1alpha1/index.ts';
import type { RotationPolicySpec } from '../../api/v1alpha1/resources/index.ts';
import { ROTATION_POLICY } from '../../api/v1alpha1/resources/index.ts';
import type { PolicyObservation } from './model.ts';
import { durationMs, nextOpening } from './time.ts';

/** The most clusters that a policy may select. The status lists every cluster, and must fit into one object. */
export const MAX_CLUSTERS = 500;

type Check = readonly [isWrong: unknown, problem: string];

/** The problems in a policy that API server validation cannot find. Each starts with the path of its field. */
export function policyProblems({ policy: { spec }, clusters, now, problem }: PolicyObservation): string[] {
  const { canary } = spec.rollout;
  const checks: Check[] = [
    ...durationChecks(spec),
    ...encryptionChecks(spec),
    [clusters.length > MAX_CLUSTERS, `clusters: selects more than ${MAX_CLUSTERS} clusters; split the policy`],
    [canary && !clusters.some(({ name }) => name === canary), `rollout.canary: ${canary} is not a selected cluster`],
  ];
  const found = [...checks.filter(([isWrong]) => isWrong).map(([, text]) => text), ...windowProblems(spec, now)];
  const unknown = unknownProblem(unknownIn(ROTATION_POLICY.spec, spec, ['spec']));
  return [
    ...(unknown ? [`the policy ${unknown}`] : []),
    ...found.map((text) => `spec.${text}`),
    ...(problem === undefined ? [] : [problem]),
  ];
}

function durationChecks({
  etcdEncryption,
  serviceAccount,
  talosToken,
  bootstrapToken,
  clusterIdentity,
  certificateAuthorities,
  rollout,
  windows = [],
}: RotationPolicySpec): Check[] {
  const durations = Object.entries({
    'etcdEncryption.interval': etcdEncryption?.interval,
    'etcdEncryption.deterministic.approvalDelay': etcdEncryption?.deterministic?.approvalDelay,
    'serviceAccount.interval': serviceAccount?.interval,
    'talosToken.interval': talosToken?.interval,
    'bootstrapToken.interval': bootstrapToken?.interval,
    'clusterIdentity.interval': clusterIdentity?.interval,
    'certificateAuthorities.maxAge': certificateAuthorities?.maxAge,
    'certificateAuthorities.renewBefore': certificateAuthorities?.renewBefore,
    'rollout.progressDeadline': rollout.progressDeadline,
  });
  return [
    ...durations.map(([field, text]): Check => [text && durationMs(text) === 0, `${field}: must be longer than 0`]),
    ...windows.map(
      ({ duration }, index): Check => [
        durationMs(duration) < 60_000,
        `windows[${index}].duration: must be at least 1m`,
      ],
    ),
    [
      durationMs(certificateAuthorities?.renewBefore ?? '') >= durationMs('3650d'),
      'certificateAuthorities.renewBefore: must be less than 3650d, the lifetime of a new CA',
    ],
  ];
}

function encryptionChecks({ etcdEncryption, clusters, rollout }: RotationPolicySpec): Check[] {
  if (etcdEncryption === undefined) return [];
  const { provider, kms, keySecretRef, backupKey, deterministic } = etcdEncryption;
  return [
    [
      (provider === 'kms') !== (kms !== undefined),
      'etcdEncryption.kms: must be set if and only if the provider is kms',
    ],
    [
      [kms, keySecretRef, deterministic].filter(Boolean).length > 1,
      'etcdEncryption: set only one of kms, keySecretRef and deterministic',
    ],
    [backupKey && !keySecretRef, 'etcdEncryption.backupKey: requires keySecretRef'],
    [
      deterministic && (clusters.selector || (clusters.names?.length ?? 0) > 2),
      'clusters: deterministic keys need one or two clusters, selected by name',
    ],
    [deterministic && rollout.canary, 'rollout.canary: cannot be used with deterministic keys'],
  ];
}

function windowProblems({ windows = [], timeZone }: RotationPolicySpec, now: number): string[] {
  try {
    Intl.DateTimeFormat('en', { timeZone });
  } catch {
    return [`timeZone: ${JSON.stringify(timeZone)} is not an IANA time zone, such as Europe/Berlin`];
  }
  return windows.flatMap(({ schedule }, index) => {
    const subject = `windows[${index}].schedule: ${JSON.stringify(schedule)}`;
    try {
      return nextOpening(schedule, timeZone, now) === undefined ? [`${subject} never occurs`] : [];
    } catch (error) {
      return [`${subject} is not a cron expression (${(error as Error).message})`];
    }
  });
}
