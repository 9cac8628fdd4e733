import { type ReactNode, use } from 'react';
import { isInconclusive, isUnanswered } from '../api/client.ts';
import { PageError } from '../api/connection.ts';
import type { Action } from '../api/hooks.ts';
import { Dismiss, type Dismissable, Failure, Notice, reveal } from './feedback.tsx';
import { NO_ANSWER, NoAnswerAdvice } from './no-answer.tsx';

/** Whether a call that changes something has been sent, and its result is not known. */
export function isInDoubt({ isLate, error, effect }: Action): boolean {
  return effect !== undefined && (isLate || (error !== undefined && isInconclusive(error)));
}

/** What became of a call that has not succeeded. A call without an answer is never said to have failed. */
export function Answer({ action, onDismiss }: Dismissable & { action: Action }): ReactNode {
  const { isLate, error, effect } = action;
  const pageError = use(PageError);
  const isLost = pageError !== undefined && isUnanswered(pageError);
  const isSilent = error === undefined ? isLate && isLost : isUnanswered(error);
  if (!isSilent && !isInDoubt(action)) return <Failure error={error} onDismiss={onDismiss} />;
  const waiting = isLost ? NO_ANSWER : 'Ichor has not answered yet';
  return (
    <div role="alert" ref={reveal}>
      <Notice tone={error || isLost ? 'warning' : 'info'} title={error ? (effect ?? 'Ichor did not answer') : waiting}>
        {error === undefined ? (
          effect && <p>{effect}, even if you leave.</p>
        ) : (
          <p>
            {effect ? 'The request got no result. Check the page before you try again.' : 'Try again.'} (
            {error.rawMessage})
          </p>
        )}
        {isLost && <NoAnswerAdvice />}
        {error && <Dismiss onDismiss={onDismiss} />}
      </Notice>
    </div>
  );
}
