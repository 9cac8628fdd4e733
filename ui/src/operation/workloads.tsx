import type { ReactNode } from 'react';
import type { Operation, WorkloadRow } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { Breakable, Command } from '../components/command.tsx';
import { Badge, type Tone } from '../components/feedback.tsx';
import { Card } from '../components/layout.tsx';
import { Paged } from '../components/paged.tsx';
import { count, localized, words } from '../format.ts';
import { passagesOf } from '../mentioned-commands.ts';

const ACTIONS: Readonly<Record<string, string>> = { Drained: 'Drained its node', Left: 'Not restarted' };

const TONES: Readonly<Record<string, Tone>> = { Working: 'success', Unknown: 'warning' };

function outcomeTitle({ outcome, pending }: WorkloadRow): string {
  if (pending) return 'Being checked';
  return outcome === '' ? 'Not checked yet' : words(outcome);
}

export function needsOwner({ failing, dismissed, command, note }: WorkloadRow): boolean {
  return failing || dismissed || command !== '' || note !== '';
}

/** What an operation's state does not say about its workloads. */
export function WorkloadsBadge({ operation }: { operation: Operation }): ReactNode {
  if (operation.failingWorkloadCount > 0) return <Badge tone="danger">Workload failing</Badge>;
  return operation.awaitsOutcomes && <Badge tone="neutral">Checking workloads</Badge>;
}

/** Such as `1 down, 54 working`. */
export function outcomeCounts({ workloads, workloadCount }: Operation): string {
  const unlisted = workloadCount - workloads.length;
  return [
    ...[...Map.groupBy(workloads, outcomeTitle)].map(([title, { length }]) => `${length} ${title.toLowerCase()}`),
    ...(unlisted > 0 ? [`${unlisted} not listed`] : []),
  ].join(', ');
}

/** The workloads that need their owner, and the others folded. It omits those that the page has `shown` already. */
export function Workloads({ operation, shown = [] }: { operation: Operation; shown?: readonly string[] }): ReactNode {
  const workloads = operation.workloads.filter(({ name }) => !shown.includes(name));
  const omitted = operation.workloads.length - workloads.length;
  const workloadCount = operation.workloadCount - omitted;
  if (workloadCount === 0) return null;
  const problems = workloads.filter(needsOwner);
  const others = workloads.filter((each) => !needsOwner(each));
  return (
    <Card
      title="Workloads"
      aside={<span className="muted">{count(workloadCount, omitted > 0 ? 'more workload' : 'workload')}</span>}
    >
      {problems.length > 0 && <Table workloads={problems} label="workloads with a step" />}
      {others.length > 0 && (
        <details className="folded">
          <summary>
            {count(others.length, 'workload')}{' '}
            {others.some(({ outcome }) => outcome === '') ? 'not checked yet' : 'with nothing to do'}
          </summary>
          <Table workloads={others} label="workloads" />
        </details>
      )}
      {workloadCount > workloads.length && (
        <p className="card-foot muted">
          For the other {workloadCount - workloads.length}, run <code>{operation.statusCommand}</code>.
        </p>
      )}
    </Card>
  );
}

function Table({ workloads, label }: { workloads: readonly WorkloadRow[]; label: string }): ReactNode {
  return (
    <Paged items={workloads} size={10} label={label}>
      {(page) => (
        <table className="workloads">
          <thead>
            <tr>
              <th>Name</th>
              <th>What Ichor did</th>
              <th>Outcome</th>
              <th>Step</th>
            </tr>
          </thead>
          <tbody>
            {page.map((each) => (
              <tr key={each.name}>
                <th scope="row">
                  <Breakable text={each.name} />
                </th>
                <td>
                  {ACTIONS[each.action] ?? each.action}
                  <p className="muted sentence">{each.leftBecause}</p>
                </td>
                <td>
                  <Badge tone={each.failing ? 'danger' : (TONES[each.outcome] ?? 'neutral')}>
                    {outcomeTitle(each)}
                  </Badge>
                  {each.dismissed && <p>Alarm dismissed</p>}
                  <p className="muted sentence">{localized(each.reason)}</p>
                </td>
                <td>
                  <WorkloadStep workload={each} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </Paged>
  );
}

export function WorkloadStep({ workload: { command, note } }: { workload: WorkloadRow }): ReactNode {
  return (
    <div>
      {command !== '' && <Command line={command} />}
      {note !== '' && <p className="sentence">{localized(note)}</p>}
      {passagesOf(note).flatMap(({ commands }) => commands.map((line) => <Command key={line} line={line} />))}
    </div>
  );
}
