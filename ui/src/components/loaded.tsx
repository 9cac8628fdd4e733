import type { ReactNode } from 'react';
import type { Remote } from '../api/hooks.ts';
import { Failure, Notice } from './feedback.tsx';
import { Icon } from './icon.tsx';

/** Renders remote data, or its loading, error or reconnecting state. */
export function Loaded<T>({ remote, children }: { remote: Remote<T>; children: (data: T) => ReactNode }): ReactNode {
  const { data, error } = remote;
  if (data === undefined && error !== undefined) return <Failure error={error} />;
  if (data === undefined)
    return (
      <div className="card empty muted" role="status">
        <Icon name="spinner" />
        Loading…
      </div>
    );
  return (
    <>
      {error !== undefined && (
        <div role="alert">
          <Notice tone="warning" icon="spinner" title="Reconnecting">
            <p>This page shows the last known state. ({error.rawMessage})</p>
          </Notice>
        </div>
      )}
      {children(data)}
    </>
  );
}
