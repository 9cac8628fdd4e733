import type { ConnectError } from '@connectrpc/connect';
import { type ReactNode, useEffect, useId, useRef } from 'react';
import { Link } from 'react-aria-components';
import { PageError } from '../api/connection.ts';
import { Icon } from './icon.tsx';

interface PageProps {
  readonly title: string;
  readonly parents?: readonly { readonly title: string; readonly href: string }[];
  readonly badges?: ReactNode;
  readonly subtitle?: ReactNode;
  readonly actions?: ReactNode;
  /** The error of the stream that keeps the page current. */
  readonly error?: ConnectError | undefined;
  readonly children: ReactNode;
}

export function Page({ title, parents, badges, subtitle, actions, error, children }: PageProps): ReactNode {
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    document.title = `${title} · Ichor`;
    // Focus the heading, so that screen readers announce the new page although the browser has loaded none.
    heading.current?.focus({ preventScroll: true });
  }, [title]);
  return (
    <PageError value={error}>
      <div className="page-head">
        <div>
          {parents !== undefined && (
            <nav aria-label="Breadcrumb" className="breadcrumb">
              {parents.map((parent) => (
                <span key={parent.href}>
                  <Link href={parent.href}>{parent.title}</Link>
                </span>
              ))}
            </nav>
          )}
          <div className="row">
            <h1 ref={heading} tabIndex={-1}>
              {title}
            </h1>
            {badges}
          </div>
          {subtitle && <p className="muted">{subtitle}</p>}
        </div>
        <div className="row">{actions}</div>
      </div>
      {children}
    </PageError>
  );
}

export function Card({ title, aside, children }: { title: string; aside?: ReactNode; children: ReactNode }): ReactNode {
  const id = useId();
  return (
    <section className="card" aria-labelledby={id}>
      <div className="card-head">
        <h2 id={id}>{title}</h2>
        {aside}
      </div>
      {children}
    </section>
  );
}

export function Empty({ title, children }: { title: string; children: ReactNode }): ReactNode {
  return (
    <div className="empty">
      <Icon name="server" />
      <strong>{title}</strong>
      <p className="muted">{children}</p>
    </div>
  );
}

export function Figures({ figures }: { figures: Readonly<Record<string, string>> }): ReactNode {
  return (
    <dl className="figures">
      {Object.entries(figures).map(([name, value]) => (
        <div key={name} className="card">
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
