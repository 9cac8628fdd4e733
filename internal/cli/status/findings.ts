import type { Assessment, Finding, NextStep } from '../../../api/v1alpha1/index.ts';
import { messageOf } from '../../engine/unknown.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { assessCluster } from '../../operations/status/read-assessment.ts';
import type { Invocation } from '../command.ts';
import { remedyCommands, type Target } from '../open-target.ts';

const LABELS: Partial<Record<Finding['kind'], string>> = { Exposed: 'EXPOSED: ', Drift: 'Drift: ' };

/** One line for each finding, and the next step. Nothing for a healthy cluster. */
export function assessmentLines(invocation: Invocation, cluster: Target, { findings, next }: Assessment): string[] {
  return [
    ...findings.map(({ kind, message }) => (LABELS[kind] ?? 'Warning: ') + message),
    ...(next === undefined ? [] : [`Next: ${stepText(invocation, cluster, next)}`]),
  ];
}

function stepText(invocation: Invocation, cluster: Target, { description, args }: NextStep): string {
  return args === undefined ? description : `${description} Run: ${remedyCommands(invocation, cluster)(args)}`;
}

/** The assessment that closes a command. The command's work is done, so a failure to read the cluster is only a finding. */
export async function closingAssessment({ environment }: Invocation, { store }: Target): Promise<Assessment> {
  try {
    const ports = { store, connections: await environment.connections(), clock: environment.clock };
    using view = createClusterView(ports);
    return (await assessCluster(ports, view)).assessment;
  } catch (error) {
    return {
      findings: [{ kind: 'Unreadable', message: `the cluster could not be checked: ${messageOf(error)}` }],
      next: { action: 'run', description: 'Check it again.', args: ['cluster', 'status', '--check'] },
    };
  }
}
