import type { ReactNode } from 'react';
import type { Operation, WorkloadRow } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { Breakable, Command, Remedies } from '../components/command.tsx';
import { Paged } from '../components/paged.tsx';
import { WorkloadStep } from './workloads.tsx';

/** Whether an operation is blocked until the owner has restarted some workloads. */
export function awaitsRestarts({ state, reason }: Operation): boolean {
  return state === 'Blocked' && reason === 'AwaitingWorkloadRestarts';
}

/** The workloads that block the switch to the new Kubernetes CA now. */
export function awaitedWorkloads(operation: Operation): WorkloadRow[] {
  return awaitsRestarts(operation) ? operation.workloads.filter(({ awaited }) => awaited) : [];
}

/** How to release each of them. This replaces the first remedy, which has the first few steps in one paragraph. */
export function Awaited({ operation }: { operation: Operation }): ReactNode {
  return (
    <>
      <p>Both CAs work meanwhile. The rotation continues by itself when you have taken the step for each:</p>
      <Paged items={awaitedWorkloads(operation)} size={5} label="workloads to restart">
        {(page) => (
          <ul className="step-workloads awaited">
            {page.map((workload) => (
              <li key={workload.name}>
                <strong>
                  <Breakable text={workload.name} />
                </strong>
                <div>
                  <WorkloadStep workload={workload} />
                  {workload.skipCommand !== '' && !workload.command.includes(workload.skipCommand) && (
                    <details>
                      <summary>Continue without restarting it</summary>
                      <p>This may cut it off from the API.</p>
                      <Command line={workload.skipCommand} />
                    </details>
                  )}
                </div>
              </li>
            ))}
          </ul>
        )}
      </Paged>
      <details>
        <summary>Other ways out</summary>
        <Remedies remedies={operation.remedies.slice(1)} />
      </details>
    </>
  );
}
