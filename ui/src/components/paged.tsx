import { type ReactNode, useState } from 'react';
import { Button } from 'react-aria-components';
import { flushSync } from 'react-dom';
import { keepInSight } from '../focus.ts';

interface PagedProps<T> {
  readonly items: readonly T[];
  readonly size: number;
  /** What the items are, in the plural. */
  readonly label: string;
  readonly children: (items: readonly T[]) => ReactNode;
}

/** Renders one page of a list, so that a long list costs no more than a short one. */
export function Paged<T>({ items, size, label, children }: PagedProps<T>): ReactNode {
  const [wanted, setWanted] = useState(0);
  const last = Math.max(0, Math.ceil(items.length / size) - 1);
  const page = Math.min(wanted, last);
  const shown = items.slice(page * size, (page + 1) * size);
  // A button that is really disabled would lose the focus.
  const button = (text: string, to: number): ReactNode => (
    <Button
      className="button"
      aria-disabled={to < 0 || to > last}
      onPress={({ target }) => {
        if (to < 0 || to > last) return;
        flushSync(() => setWanted(to));
        // Pages differ in height, so the button has moved.
        if (target instanceof HTMLElement) keepInSight(target);
      }}
    >
      {text}
    </Button>
  );
  return (
    <>
      {children(shown)}
      {last > 0 && (
        <nav className="pager row" aria-label={`Pages of ${label}`}>
          <span className="muted">
            {page * size + 1}–{page * size + shown.length} of {items.length.toLocaleString('en')} {label}
          </span>
          {button('Previous', page - 1)}
          {button('Next', page + 1)}
        </nav>
      )}
    </>
  );
}
