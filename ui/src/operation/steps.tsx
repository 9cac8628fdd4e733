import type { ReactNode } from 'react';
import type { NextStep, WorkloadRow } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { Breakable, Command, Instructions } from '../components/command.tsx';
import { localized } from '../format.ts';
import { WorkloadStep } from './workloads.tsx';

/** A short list is shown whole. Of a longer one, the first get their steps and the next are named. */
const WORKLOADS = { whole: 6, withStep: 2, named: 10 };

interface StepsProps {
  readonly steps: readonly NextStep[];
  /** The operation's workloads. Without them, the list is a reminder that has no commands. */
  readonly workloads?: readonly WorkloadRow[];
}

/** What the owner must do. Credentials need no command, because the page has buttons for them. */
export function Steps({ steps, workloads }: StepsProps): ReactNode {
  return (
    <ol className="remedies numbered">
      {steps.map((step) => (
        <li key={step.text}>
          {step.command === '' && workloads !== undefined ? (
            <Instructions text={step.text} />
          ) : (
            <p>{localized(step.command === '' ? step.text : `${step.text}.`)}</p>
          )}
          {step.command !== '' && workloads !== undefined && step.topic !== 'credentials' && (
            <Command line={`ichor ${step.command}`} />
          )}
          {step.workloadCount > 0 && <FirstWorkloads step={step} workloads={workloads ?? []} />}
        </li>
      ))}
    </ol>
  );
}

/** The workloads that the list shows with their steps. */
export function shownWorkloads({ workloads, workloadCount }: NextStep): string[] {
  return workloads.slice(0, workloadCount > WORKLOADS.whole ? WORKLOADS.withStep : undefined);
}

function FirstWorkloads({ step, workloads }: { step: NextStep; workloads: readonly WorkloadRow[] }): ReactNode {
  const names = shownWorkloads(step);
  const next = step.workloads.slice(names.length, WORKLOADS.named);
  const more = step.workloadCount - names.length;
  return (
    <ul className="step-workloads">
      {names.map((name) => {
        const workload = workloads.find((each) => each.name === name);
        return (
          <li key={name}>
            <strong>
              <Breakable text={name} />
            </strong>
            {workload && <WorkloadStep workload={workload} />}
          </li>
        );
      })}
      {more > 0 && (
        <li className="muted">
          and {more} more in the table of workloads: <Breakable text={next.join(', ')} />
          {more > next.length && ', …'}
        </li>
      )}
    </ul>
  );
}
