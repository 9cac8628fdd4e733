import type { ReactNode } from 'react';
import { isUnanswered } from '../api/client.ts';
import type { Remote } from '../api/hooks.ts';
import { Failure, Notice } from './feedback.tsx';
import { Icon } from './icon.tsx';
import { NO_ANSWER, NoAnswerAdvice } from './no-answer.tsx';

/** Renders remote data, or its loading, error or reconnecting state. */
export function Loaded<T>({ remote, children }: { remote: Remote<T>; children: (data: T) => ReactNode }): ReactNode {
  const { data, error } = remote;
  const isLost = error !== undefined && isUnanswered(error);
  if (data === undefined && error !== undefined && !isLost) return <Failure error={error} />;
  if (data === undefined && !isLost)
    return (
      <div className="card empty muted" role="status">
        <Icon name="spinner" />
        Loading…
      </div>
    );
  return (
    <>
      {error !== undefined && (
        <div role="alert" className="stale">
          <Notice tone="warning" title={isLost ? NO_ANSWER : 'Reconnecting'}>
            {isLost && <NoAnswerAdvice />}
            <p>
              This page {data !== undefined && 'shows the last known state, and '}keeps trying. ({error.rawMessage})
            </p>
          </Notice>
        </div>
      )}
      {data !== undefined && children(data)}
    </>
  );
}
