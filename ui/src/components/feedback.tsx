import { Code, type ConnectError } from '@connectrpc/connect';
import { type ReactNode, use } from 'react';
import { Button } from 'react-aria-components';
import { PageError } from '../api/connection.ts';
import { localized, words } from '../format.ts';
import { Icon, type IconName } from './icon.tsx';

export type Tone = 'neutral' | 'info' | 'success' | 'warning' | 'danger';

export interface Look {
  readonly tone: Tone;
  readonly icon?: IconName;
}

const ICONS: Readonly<Record<Tone, IconName>> = {
  neutral: 'clock',
  info: 'info',
  success: 'check',
  warning: 'warning',
  danger: 'error',
};

export function Badge({ tone, icon = ICONS[tone], children }: Look & { children: ReactNode }): ReactNode {
  return (
    <span className={`badge ${tone}`}>
      <Icon name={icon} />
      {children}
    </span>
  );
}

export function Notice({
  tone,
  icon = ICONS[tone],
  title,
  children,
}: Look & { title: string; children: ReactNode }): ReactNode {
  return (
    <div className={`notice ${tone}`}>
      <Icon name={icon} />
      <div>
        <strong>{title}</strong>
        {children}
      </div>
    </div>
  );
}

/** What a page's subject is doing. It takes the focus from a control that disappears. */
export function Status({ children }: { children: ReactNode }): ReactNode {
  return (
    <div role="status" className="status" tabIndex={-1}>
      {children}
    </div>
  );
}

/** Names the permission that the user lacks. It is shown in place of the control that needs that permission. */
export function MissingRight({ to, right }: { to: string; right: string }): ReactNode {
  return (
    <p className="muted">
      <Icon name="lock" /> To {to}, you need <code>{right}</code>.
    </p>
  );
}

const FAILURES: Readonly<Partial<Record<Code, string>>> = {
  [Code.Unauthenticated]: 'The token was rejected',
  [Code.PermissionDenied]: 'Permission denied',
  [Code.NotFound]: 'Not found',
  [Code.FailedPrecondition]: 'The request was refused',
};

export function reveal(element: HTMLElement | null): void {
  element?.scrollIntoView({ block: 'nearest' });
}

export interface Dismissable {
  readonly onDismiss?: (() => void) | undefined;
}

export function Dismiss({ onDismiss }: Dismissable): ReactNode {
  return (
    onDismiss && (
      <Button className="link" onPress={onDismiss}>
        Dismiss
      </Button>
    )
  );
}

export function Failure({ error, onDismiss }: Dismissable & { error: ConnectError | undefined }): ReactNode {
  if (error === undefined) return null;
  return (
    <div role="alert" ref={reveal}>
      <Notice tone="danger" title={FAILURES[error.code] ?? 'The request failed'}>
        <p>{localized(error.rawMessage)}</p>
        <Dismiss onDismiss={onDismiss} />
      </Notice>
    </div>
  );
}

const STATES: Readonly<Record<string, Look>> = {
  Queued: { tone: 'neutral' },
  Refused: { tone: 'danger' },
  Running: { tone: 'info', icon: 'spinner' },
  ActionRequired: { tone: 'warning' },
  Blocked: { tone: 'danger' },
  Paused: { tone: 'neutral', icon: 'pause' },
  Stopped: { tone: 'warning', icon: 'pause' },
  Abandoning: { tone: 'warning', icon: 'spinner' },
  Aborted: { tone: 'neutral', icon: 'dash' },
  Completed: { tone: 'success' },
};

export function lookOf(state: string): Look {
  return STATES[state] ?? { tone: 'neutral' };
}

export function StateBadge({ state, aborting }: { state: string; aborting: boolean }): ReactNode {
  if (use(PageError) !== undefined && state !== 'Completed' && state !== 'Aborted')
    return <Badge tone="neutral">Unknown</Badge>;
  const text = aborting ? `Abort ${words(state).toLowerCase()}` : words(state);
  return <Badge {...lookOf(state)}>{state === 'Abandoning' ? 'Aborting' : text}</Badge>;
}

/** A text from the server, in which backticks enclose code. */
export function Prose({ text }: { text: string }): ReactNode {
  return [...text.matchAll(/`([^`]+)`|[^`]+|`/g)].map(({ 0: plain, 1: code, index }) =>
    code === undefined ? localized(plain) : <code key={index}>{code}</code>,
  );
}

export function Lines({ lines }: { lines: readonly string[] }): ReactNode {
  return (
    <ul className="lines">
      {[...new Set(lines)].map((line) => (
        <li key={line}>{localized(line)}</li>
      ))}
    </ul>
  );
}
