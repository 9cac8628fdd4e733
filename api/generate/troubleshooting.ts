import { REASONS } from '../v1alpha1/index.ts';
import { POLICY_REASONS } from '../v1alpha1/resources/policy-reasons.ts';
import { RESOURCE_REASONS } from '../v1alpha1/resources/reasons.ts';

/** What to do about each alert of the Helm chart. */
const ALERTS = {
  IchorRotationStuck:
    'Run `ichor operation explain` and look up its reason on this page. A rotation that waits for a hand-off or an approval also fires this alert.',
  IchorRotationFailing:
    'The operation is blocked or cannot start. Run `ichor operation explain` and fix the cause. The operation then resumes by itself.',
  IchorRotationOverdue:
    "Read the cluster's reason in the RotationPolicy's `status.clusters`. The usual causes are a stopped rollout and a short maintenance window.",
  IchorNodeDeploymentFailed:
    "The node's kube-apiserver has not loaded the new key. Run `ichor operation explain`, and read that API server's log with `talosctl logs -k`.",
  IchorPolicyInvalid: '`kubectl describe rotationpolicy` names the field or Secret to fix.',
  IchorPolicyBlocked: 'Run `ichor policy status`, and look up the reason of the blocked cluster on this page.',
  IchorApprovalPending:
    'Check that the Standby reports `Prepared`, then [approve the revision](guides/pairs.md#approve-a-revision) on the Active.',
  IchorTimedApprovalSoon: 'To stop the timer, switch the policy to manual approval. Otherwise there is nothing to do.',
  IchorStandbyNotPrepared:
    'Check that the seed bundle reached the Standby, and that both sides use the same root Secret and replication group.',
  IchorStandbyCannotRead:
    'A failover would lose data. Run `ichor policy status` on both sides, and see [StandbyCannotRead](#standbycannotread).',
  IchorSecretsExposed:
    'A node uses or trusts a [leaked secret](guides/leaked-secrets.md#what-ichor-remembers). `ichor cluster status` names the node and the command that removes the secret. The alert also fires while the rotation after a leak runs.',
  IchorAdminCredentialExpiring:
    '[Renew the credentials](reference/credentials.md#renewing) with `ichor cluster credentials --merge`.',
  IchorCAExpiring: '[Rotate the CA](guides/rotate-cas.md) before it expires.',
  IchorBackupStale: 'Run `ichor cluster bundle-export --to FILE` and store the file outside the cluster.',
};

const SECTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  Operations: REASONS,
  'Clusters and nodes': RESOURCE_REASONS,
  Policies: POLICY_REASONS,
  Alerts: ALERTS,
};

const INTRODUCTION = `# Troubleshooting

Start with \`ichor operation explain\`. It prints the reason, the node concerned and what to do. Where there are several ways out, it numbers them, best first; one is enough. With the controller, \`kubectl describe\` shows the same reason and \`status.remedies\`. This page has only the general advice for each reason.

A blocked operation resumes when you fix the cause. Do not delete \`rotation.yaml\`, \`keyrotation.yaml\` or \`joinrotation.yaml\`: during a rotation they may hold the only copy of the new keys.
`;

/** The troubleshooting page: one section for each reason code and alert. */
export function troubleshootingPage(): string {
  const sections = Object.entries(SECTIONS).flatMap(([title, advice]) => [
    `## ${title}\n`,
    ...Object.keys(advice)
      .sort()
      .map((name) => `### ${name}\n\n${advice[name]}\n`),
  ]);
  return [INTRODUCTION, ...sections].join('\n');
}
