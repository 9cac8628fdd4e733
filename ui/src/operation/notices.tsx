import type { ReactNode } from 'react';
import { Link } from 'react-aria-components';
import type { Operation } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import type { OperationRef } from '../api/client.ts';
import { Notice } from '../components/feedback.tsx';
import { operationPath } from '../routes.ts';
import { isFinalAfterHandoff } from '../targets.ts';
import { AbortWarning } from './actions.tsx';

/** A link to another operation of the same cluster. */
export function OperationLink({ beside, name }: { beside: OperationRef; name: string }): ReactNode {
  return <Link href={operationPath({ ...beside, name })}>{name}</Link>;
}

/** What the operation's own message does not say, and the user must know before acting on it. */
export function Notices({ operation }: { operation: Operation }): ReactNode {
  const { state, aborting, handoffComplete, replacedBy, replaces, stages } = operation;
  return (
    <>
      {aborting && <AbortWarning operation={operation} />}
      {handoffComplete && !aborting && (state === 'Paused' || state === 'Stopped') && (
        <Notice tone="warning" title="The hand-off is complete">
          <p>
            When you resume, the old credentials stop working
            {isFinalAfterHandoff(stages) && ', and the rotation passes its point of no return'}.
          </p>
        </Notice>
      )}
      {replacedBy !== '' && (
        <Notice tone="info" title="A leak response replaces this rotation">
          <p>
            <OperationLink beside={operation} name={replacedBy} /> starts as soon as this one has ended.
          </p>
        </Notice>
      )}
      {replaces !== '' && (
        <p>
          This leak response replaces the rotation <OperationLink beside={operation} name={replaces} />.
        </p>
      )}
    </>
  );
}
