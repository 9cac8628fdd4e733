import type { ReactNode } from 'react';
import { Link } from 'react-aria-components';
import type { Cluster } from '../../../proto/generated/ichor/v1/cluster_pb.ts';
import type { ClusterRef, OperationRef } from '../api/client.ts';
import { Commands, Instructions, Remedies } from '../components/command.tsx';
import { Lines, Notice } from '../components/feedback.tsx';
import { operationPath } from '../routes.ts';
import { causesOf } from './findings.ts';

const MOST_LINES = 10;

export interface AssessmentProps {
  readonly cluster: Cluster;
  readonly target: ClusterRef;
  /** Whether the active operation waits for the owner to restart workloads. */
  readonly isHeld: boolean;
}

/** Shows a notice for each of the cluster's problems, followed by the recommended next step. */
export function Assessment({ cluster, target, isHeld }: AssessmentProps): ReactNode {
  const { next, choices, activeOperation: active } = cluster;
  const isHalted =
    active !== undefined &&
    active.reason !== 'Suspended' &&
    (active.state === 'Stopped' || (active.state === 'Paused' && !next));
  const isAtHandoff = active?.state === 'ActionRequired' && active.stage === 'AwaitingCredentials' && !next;
  const awaitsApproval =
    active?.state === 'ActionRequired' && !isAtHandoff && !next && cluster.pendingApprovals.length === 0;
  // Any other finding may have the more urgent step.
  const held = isHeld && cluster.findings.every(({ kind }) => kind === 'Blocked') ? active : undefined;
  return (
    <>
      {causesOf(cluster).map(({ tone, title, messages, details, operations }) => (
        <Notice key={title} tone={tone} title={title}>
          <SomeLines lines={messages} />
          {operations.slice(0, MOST_LINES).map((name) => (
            <p key={name}>
              <Link href={operationPath({ ...target, name })}>View operation {name}</Link>
            </p>
          ))}
          {details.length > 0 && (
            <details>
              <summary>Details</summary>
              <SomeLines lines={[...new Set(details)]} />
            </details>
          )}
        </Notice>
      ))}
      {(next !== undefined || isHalted || isAtHandoff || awaitsApproval) && (
        <Notice tone="info" title="Next step">
          {held ? <RestartStep target={{ ...target, name: held.name }} /> : next && <Remedies remedies={[next]} />}
          {isHalted && <ResumeStep target={{ ...target, name: active.name }} />}
          {isAtHandoff && <HandoffStep target={{ ...target, name: active.name }} />}
          {awaitsApproval && <ApprovalStep target={{ ...target, name: active.name }} />}
          {choices.length > 0 && (
            // The choices are shown side by side and not numbered, because none of them is the default.
            <ul className="choices">
              {choices.map(({ label, step }) => (
                <li key={label}>
                  <p className="choice">{label}</p>
                  <Instructions text={step?.description ?? ''} />
                  <Commands lines={step?.commands ?? []} />
                </li>
              ))}
            </ul>
          )}
        </Notice>
      )}
    </>
  );
}

/** The button is on the operation's page, which says what resuming it will do. */
function ResumeStep({ target }: { target: OperationRef }): ReactNode {
  return (
    <p>
      <Link href={operationPath(target)}>Resume operation {target.name}</Link> from its page.
    </p>
  );
}

function HandoffStep({ target }: { target: OperationRef }): ReactNode {
  return (
    <p>
      <Link href={operationPath(target)}>Complete the hand-off of {target.name}</Link> from its page.
    </p>
  );
}

function ApprovalStep({ target }: { target: OperationRef }): ReactNode {
  return (
    <p>
      The new keys are waiting for approval. <Link href={operationPath(target)}>The operation's page</Link> has the
      step.
    </p>
  );
}

function RestartStep({ target }: { target: OperationRef }): ReactNode {
  return (
    <p>
      Restart these workloads. <Link href={operationPath(target)}>The operation's page</Link> has the step for each.
    </p>
  );
}

function SomeLines({ lines }: { lines: readonly string[] }): ReactNode {
  return (
    <>
      <Lines lines={lines.slice(0, MOST_LINES)} />
      {lines.length > MOST_LINES && <p className="muted">and {lines.length - MOST_LINES} more</p>}
    </>
  );
}
