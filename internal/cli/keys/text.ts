import type { KeyIdentity, KeyRotationStatus, KeyTarget } from '../../../api/v1alpha1/index.ts';
import { cipherLabel } from '../../../pkg/machineconfig/index.ts';
import type { KeyDryRunResult, KeyRotationPlan } from '../../operations/keys/plan.ts';
import { workloadsLeft } from '../../rotation/keys/broken-workloads.ts';
import { PRUNED_KEYS_CHECK } from '../../rotation/keys/key-files.ts';
import { type KeyPlan, NOT_ROTATED } from '../../rotation/keys/plan.ts';
import { HISTORY_REMAINS, PURGE_CHECK } from '../../rotation/keys/purged.ts';
import { CHANGED_OBJECTS_CHECK } from '../../rotation/keys/rewritten.ts';
import { duration } from '../progress/render.ts';

const TITLES: Readonly<Record<KeyTarget, string>> = {
  'etcd-encryption': 'the etcd encryption key',
  'service-account': 'the service-account key',
};

function titleOf(targets: readonly KeyTarget[]): string {
  return targets.map((target) => TITLES[target]).join(' and ');
}

function textOf(lines: readonly (string | false | undefined)[]): string {
  return lines.filter((line) => typeof line === 'string').join('\n');
}

/** The plan of a key rotation, for a terminal. */
export function keyPlanText({ value: plan, spec }: KeyRotationPlan): string {
  const { encryption } = plan;
  const head = `Plan: rotate ${titleOf(plan.targets)}`;
  if (plan.refusal !== undefined) return head;
  const shorter =
    spec.restartWorkloads === 'Rolling'
      ? 'less once their pods have restarted'
      : '--restart-workloads shortens the wait for pods';
  return textOf([
    head,
    `  Control planes  ${plan.controlPlanes.join(', ')}`,
    encryption && `  New write key   ${encryption.to} for ${encryption.resources.join(', ')}`,
    encryption &&
      `  Old keys        ${encryption.removes.length === 0 ? 'none is removed' : `${encryption.removes.join(', ')} (removed in Dropping)`}`,
    encryption &&
      `  etcd history    ${spec.keyRotation?.purgeHistory ? 'compacted, defragmented and checked in Finalizing' : 'kept, so new snapshots still hold the old values; --purge-history removes it'}`,
    '',
    ...plan.stages.filter(({ name }) => name !== 'Pending').map(stageLine),
    '',
    `${plan.apiServerRestarts} API server restarts, one at a time, and no reboot: about ${duration(plan.aboutMs)}${encryption ? ', plus the rewriting' : ''}.`,
    plan.tokenWaitMs > 0 && `Old tokens add up to ${duration(plan.tokenWaitMs)}; ${shorter}.`,
    'You can abort the rotation until Issuing starts.',
    '',
    ...plan.warnings.map((warning) => `Warning: ${warning}`),
  ]);
}

function stageLine({ name, summary, steps }: KeyPlan['stages'][number]): string {
  const renaming = steps.includes('PromoteFinalName') ? "rewrite again under the key's final name, " : '';
  return `  ${name.padEnd(12)}${renaming}${summary}`;
}

/** The result of a dry run, for a terminal. */
export function keyDryRunText({ blocked }: KeyRotationPlan, results: readonly KeyDryRunResult[]): string {
  return textOf([
    blocked && `The rotation cannot start: ${blocked.message}\n${blocked.advice}`,
    ...[...Map.groupBy(results, ({ machine }) => machine)].flatMap(([machine, own]) => [
      `${machine} accepts all ${own.length} configs.`,
      ...new Set(own.flatMap(({ warnings }) => warnings.map((warning) => `  Warning: ${warning}`))),
    ]),
    'Dry run: nothing was changed.',
  ]);
}

/** The keys and the progress in a status, as labels and values. */
export function keyFacts({
  activeKey,
  targetKey,
  serviceAccount,
  rewrite,
  kmsKeyID,
  evidence,
}: KeyRotationStatus): (readonly [string, string])[] {
  const purge = evidence?.find(({ check }) => check === PURGE_CHECK);
  const facts = [
    activeKey && (['Active key', identityText(activeKey)] as const),
    targetKey && (['Target key', identityText(targetKey)] as const),
    kmsKeyID ? (['KMS key ID', kmsKeyID] as const) : undefined,
    serviceAccount &&
      (['Token key', `${serviceAccount.old.slice(0, 12)} to ${serviceAccount.new.slice(0, 12)}`] as const),
    rewrite && (['Rewritten', `${rewrite.done} of ${rewrite.total} objects`] as const),
    purge && (['Purged', purge.message] as const),
  ];
  return facts.filter((fact) => fact !== undefined);
}

function identityText(key: KeyIdentity): string {
  return key.provider === 'identity' ? 'none' : `${cipherLabel(key)} (${key.fingerprint.slice(0, 12)})`;
}

/** The summary of a completed key rotation. */
export function keySummaryText(status: KeyRotationStatus): string {
  const oldKey =
    status.history[0]?.from?.provider === 'kms'
      ? 'the previous KMS key, which Ichor cannot save: keep it in the KMS'
      : 'the retired key, which the export includes';
  return textOf([
    `Rotated ${titleOf(status.targets)}.`,
    ...keyFacts(status).map(([label, value]) => `  ${label.padEnd(12)}${value}`),
    `Not rotated: ${NOT_ROTATED.join(', ')}.`,
    ...keyWarnings(status),
    '',
    'Next steps:',
    '  - Replace every copy of the bundle, and regenerate saved machine configs. An old config would restore the old keys.',
    ...keyNextSteps(status).map((step) => `  - ${step}`),
    '  - Back up the new bundle with ichor cluster bundle-export.',
    status.activeKey && `  - Run ichor etcd backup now. Older snapshots need ${oldKey}.`,
  ]);
}

/** What a completed key rotation skipped or discarded. */
export function keyWarnings({ evidence }: KeyRotationStatus): string[] {
  const pruned = evidence?.find(({ check }) => check === PRUNED_KEYS_CHECK);
  const changed = evidence?.find(({ check }) => check === CHANGED_OBJECTS_CHECK);
  return [
    changed && `Warning: admission changed objects during the rewrite. ${changed.message}`,
    ...workloadsLeft({ evidence }).map(
      (left) => `Warning: ${left}. Their pods get 401 until they are replaced or their token is renewed.`,
    ),
    pruned && `Warning: ${pruned.message}. Snapshots that need them can only be restored with an earlier export.`,
  ].filter((line) => line !== undefined);
}

/** What the user must do about the encryption patch and etcd's history. */
export function keyNextSteps({ needsPatch, purgedAt }: KeyRotationStatus): string[] {
  if (needsPatch === undefined) return [];
  return [
    needsPatch
      ? 'Add encryption-patch.yaml to every control plane config that you generate, in place of any earlier encryption patch. It is in documents/, or in the Secret CLUSTER.document.encryption-patch-yaml.'
      : 'If you generate configs with a patch that sets encryption keys, remove it.',
    ...(purgedAt === undefined ? [HISTORY_REMAINS] : []),
  ];
}
