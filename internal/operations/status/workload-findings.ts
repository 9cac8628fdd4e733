import type { Assessment, Finding, WorkloadRow } from '../../../api/v1alpha1/index.ts';
import { outcomesOf } from '../../rotation/outcomes/rows.ts';
import { shownName } from '../../rotation/workloads/names.ts';
import { stepClause } from '../../rotation/workloads/steps.ts';
import type { Judged } from '../workloads/outcomes.ts';
import type { Compared } from './facts.ts';

/** The part of an assessment that concerns workloads. Its step applies if the cluster has no other finding. */
export function assessWorkloads({ operations, problem }: Judged, { incomplete }: Compared): Assessment {
  const workloads = outcomesOf(...operations);
  const failing = workloads?.items.filter(({ isFailing }) => isFailing) ?? [];
  const findings = failing.map(
    (row): Finding => ({ kind: 'WorkloadFailing', message: failureText(row), operation: row.operation }),
  );
  // An unreachable Kubernetes API is a finding already.
  if (problem !== undefined && incomplete === undefined)
    findings.push({ kind: 'Unreadable', message: 'the workloads could not be checked', detail: problem });
  const description = failing[0] ? adviceFor(failing[0]) : 'Check the Kubernetes API, and try again.';
  return {
    findings,
    ...(workloads && { workloads }),
    ...(findings.length > 0 && { next: { action: 'fix', description } }),
  };
}

const CAUSES = { Drained: 'Ichor rebooted its node', Restarted: 'Ichor restarted it', Left: 'the rotation' } as const;

function failureText({ owner, outcome, reason, action }: WorkloadRow): string {
  const name = shownName(owner);
  if (outcome === 'Unknown') return `networking may fail in ${name}: ${reason}`;
  if (outcome === 'CutOff') return `${name} is cut off: ${reason}`;
  return `${name} is down after ${CAUSES[action]}: ${reason}`;
}

function adviceFor({ owner, command, note, dismissal }: WorkloadRow): string {
  const step = stepClause({ command: command ?? null, ...(note && { note }) });
  return `For ${shownName(owner)}, ${step}.${dismissal ? ` ${dismissal}` : ''}`;
}
