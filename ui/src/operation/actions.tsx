import type { ReactNode } from 'react';
import type { Operation } from '../../../proto/generated/ichor/v1/operation_pb.ts';
import { api, refOf } from '../api/client.ts';
import type { Action } from '../api/hooks.ts';
import type { May } from '../api/permissions.ts';
import { ActionButton, ConfirmButton } from '../components/controls.tsx';
import { Notice } from '../components/feedback.tsx';
import { Icon } from '../components/icon.tsx';
import { download } from '../download.ts';
import { targetList } from '../targets.ts';
import { abortEffect } from './abort-text.ts';

export function AbortWarning({ operation: { abortWarning } }: { operation: Operation }): ReactNode {
  return (
    abortWarning !== '' && (
      <Notice tone="warning" title="The new credentials stop working">
        <p>{abortWarning}</p>
      </Notice>
    )
  );
}

interface ActionsProps {
  readonly operation: Operation;
  readonly action: Action;
  readonly may: May;
}

export function Actions(props: ActionsProps): ReactNode {
  const { operation, may } = props;
  // An abort cannot be paused or repeated. It only needs a process to run it.
  if (operation.aborting) return operation.state === 'Stopped' && <StateActions {...props} />;
  return (
    <>
      <StateActions {...props} />
      {!isUnstarted(operation) && may('DeleteOperation') && <Abort operation={operation} />}
    </>
  );
}

function isUnstarted({ state }: Operation): boolean {
  return state === 'Queued' || state === 'Refused';
}

function StateActions({ operation, action, may }: ActionsProps): ReactNode {
  const target = refOf(operation);
  const { state } = operation;
  async function report(format: 'html' | 'json'): Promise<void> {
    download(`${target.name}-report.${format}`, (await api.getReport(target))[format]);
  }
  if (isUnstarted(operation))
    return (
      may('DeleteOperation') && (
        <Delete operation={operation}>It has not started, so the cluster does not change.</Delete>
      )
    );
  if (state === 'Completed') {
    return (
      <>
        <ActionButton action={action} work={() => report('html')} variant="primary">
          <Icon name="download" />
          Report (HTML)
        </ActionButton>
        <ActionButton action={action} work={() => report('json')}>
          <Icon name="download" />
          Report (JSON)
        </ActionButton>
        {may('DeleteOperation') && (
          <Delete operation={operation}>
            This removes the operation and its history. The cluster does not change.
            {operation.workloads.some(({ outcome }) => outcome !== 'Working') &&
              ' Ichor also stops checking its workloads.'}
          </Delete>
        )}
      </>
    );
  }
  if (operation.reason === 'Suspended') return null;
  return state === 'Paused' || state === 'Stopped'
    ? may('ContinueOperation') && (
        <ActionButton
          action={action}
          work={() => api.continueOperation(target)}
          effect="The operation may still resume"
          variant="primary"
        >
          <Icon name="play" />
          {operation.aborting ? 'Resume abort' : 'Resume'}
        </ActionButton>
      )
    : may('PauseOperation') && (
        <ActionButton action={action} work={() => api.pauseOperation(target)} effect="The operation may still pause">
          <Icon name="pause" />
          Pause
        </ActionButton>
      );
}

function Delete({ operation, children }: { operation: Operation; children: ReactNode }): ReactNode {
  return (
    <ConfirmButton
      label="Delete"
      variant="destructive"
      question="Delete this operation?"
      effect="The operation may still be deleted"
      work={() => api.deleteOperation(refOf(operation))}
    >
      {children}
    </ConfirmButton>
  );
}

/** It stays mounted past the point of no return, so that its open dialog can say what has happened. */
function Abort({ operation }: { operation: Operation }): ReactNode {
  const { state, abandonable, leakedOutside } = operation;
  const passed = `Meanwhile, the rotation has passed its point of no return${state === 'Completed' ? ', and has completed' : ', so it must be finished'}.`;
  return (
    <ConfirmButton
      label="Abort"
      variant="destructive"
      question="Abort this rotation?"
      effect="The rotation may still be aborted"
      details={<AbortWarning operation={operation} />}
      tooLate={abandonable && state !== 'Completed' ? undefined : passed}
      work={() => api.deleteOperation(refOf(operation))}
    >
      {abortEffect(operation)}
      {leakedOutside.length > 0 &&
        ` The leak stays on record, also for the secrets that were not selected: ${targetList({ targets: leakedOutside })}.`}
    </ConfirmButton>
  );
}
