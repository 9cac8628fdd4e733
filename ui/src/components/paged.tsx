import { type ReactNode, useState } from 'react';
import { Button } from 'react-aria-components';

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
  return (
    <>
      {children(shown)}
      {last > 0 && (
        <nav className="pager row" aria-label={`Pages of ${label}`}>
          <span className="muted">
            {page * size + 1}–{page * size + shown.length} of {items.length.toLocaleString('en')} {label}
          </span>
          <Button className="button" isDisabled={page === 0} onPress={() => setWanted(page - 1)}>
            Previous
          </Button>
          <Button className="button" isDisabled={page === last} onPress={() => setWanted(page + 1)}>
            Next
          </Button>
        </nav>
      )}
    </>
  );
}
