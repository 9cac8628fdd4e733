import { REASONS } from '../v1alpha1/index.ts';
import { POLICY_REASONS } from '../v1alpha1/resources/policy-reasons.ts';
import { RESOURCE_REASONS } from '../v1alpha1/resources/reasons.ts';

const SECTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  Operations: REASONS,
  'Clusters and nodes': RESOURCE_REASONS,
  Policies: POLICY_REASONS,
};

const INTRODUCTION = `# Reason codes

These codes appear in \`status.reason\`, conditions, events, metrics and \`ichor operation explain\`. Many only report progress. The advice here is general; \`explain\` and \`status.remedies\` give the steps for your cluster. To start from a symptom, see [Troubleshooting](../troubleshooting.md).
`;

/** The reference page with one section for each reason code. */
export function reasonsPage(): string {
  const sections = Object.entries(SECTIONS).flatMap(([title, advice]) => [
    `## ${title}\n`,
    ...Object.keys(advice)
      .sort()
      .map((name) => `### ${name}\n\n${advice[name]}\n`),
  ]);
  return [INTRODUCTION, ...sections].join('\n');
}
