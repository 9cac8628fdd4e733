import { type Assessment, type Finding, stepText } from '../../../api/v1alpha1/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { assessCluster } from '../../operations/status/read-assessment.ts';
import type { Invocation } from '../command.ts';
import { type OpenedTarget, remedyCommands } from '../open-target.ts';
import { announceActivity } from '../progress/activity.ts';
import { withShellLines } from '../workloads-text.ts';

const LABELS: Partial<Record<Finding['kind'], string>> = { Exposed: 'EXPOSED: ', Drift: 'Drift: ' };

/** The findings to print: only the root causes, or with `--verbose` all findings with their error details. */
export function shownFindings({ output }: Pick<Invocation, 'output'>, findings: readonly Finding[]): Finding[] {
  if (!output.verbose) return findings.filter(({ causedBy }) => causedBy === undefined);
  return findings.map((each) => (each.detail ? { ...each, message: `${each.message} (${each.detail})` } : each));
}

/** Formats one line for each finding to show, then the recommended next step. Empty for a healthy cluster. */
export function assessmentLines(
  invocation: Invocation,
  cluster: OpenedTarget,
  { findings, next }: Assessment,
): string[] {
  return [
    ...shownFindings(invocation, findings).map(({ kind, message }) => (LABELS[kind] ?? 'Warning: ') + message),
    ...(next === undefined ? [] : [`Next: ${stepText(next, remedyCommands(invocation, cluster))}`]),
  ];
}

/** Each failing workload's finding, followed by its step. Those findings are in the order of the failing rows. */
export function failureLines(invocation: Pick<Invocation, 'output'>, { findings, workloads }: Assessment): string[] {
  const rows = workloads?.items.filter(({ isFailing }) => isFailing) ?? [];
  return findings
    .filter(({ kind }) => kind === 'WorkloadFailing')
    .flatMap((finding, at) => {
      const { note, command } = rows[at] ?? {};
      return shownFindings(invocation, [finding]).map(({ message }) =>
        withShellLines(message, [note && `# ${note}`, command]),
      );
    });
}

/** The recommended next step, unless `failureLines` has it. */
export function nextLines(invocation: Invocation, cluster: OpenedTarget, { findings, next }: Assessment): string[] {
  const isSaid = findings.length > 0 && findings.every(({ kind }) => kind === 'WorkloadFailing');
  return next === undefined || isSaid ? [] : [stepText(next, remedyCommands(invocation, cluster))];
}

/**
 * Assesses the cluster at the end of a command. The command's work is done, so a failure to read the cluster becomes a
 * finding, not an error.
 */
export async function closingAssessment({ environment }: Invocation, { store }: OpenedTarget): Promise<Assessment> {
  try {
    const ports = { store, connections: await environment.connections(), clock: environment.clock };
    using view = createClusterView(ports);
    using display = announceActivity(environment);
    return (await assessCluster({ ...ports, onActivity: display.onActivity }, view)).assessment;
  } catch (error) {
    return {
      findings: [{ kind: 'Unreadable', message: `the cluster could not be checked: ${messageOf(error)}` }],
      next: {
        action: 'fix',
        description: 'Fix that error. Until then, Ichor cannot tell whether the cluster is healthy.',
      },
    };
  }
}
