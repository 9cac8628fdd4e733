import { Code } from '@connectrpc/connect';
import { type ReactNode, useState } from 'react';
import { Input, SearchField } from 'react-aria-components';
import type { Remote } from '../api/hooks.ts';
import { Empty } from './layout.tsx';
import { Loaded } from './loaded.tsx';

const KEY = 'ichor.namespace';

/** The namespace that all lists show, and the field that chooses it. Empty means all. */
export function useNamespace(hasNamespaces: boolean): [namespace: string, field: ReactNode] {
  const [namespace, setNamespace] = useState(() => (hasNamespaces && localStorage.getItem(KEY)) || '');
  function choose(value: string): void {
    localStorage.setItem(KEY, value.trim());
    setNamespace(value.trim());
  }
  const field = (
    <SearchField
      aria-label="Namespace"
      defaultValue={namespace}
      onSubmit={choose}
      onChange={(value) => value === '' && choose('')}
    >
      <Input placeholder="All namespaces" />
    </SearchField>
  );
  return [namespace, field];
}

interface ListProps<T> {
  readonly remote: Remote<T>;
  readonly namespace: string;
  /** What is listed, in the plural. */
  readonly label: string;
  readonly children: (data: T) => ReactNode;
}

/** Like `Loaded`, but asks for a namespace if the user cannot list all of them. */
export function LoadedList<T>({ remote, namespace, label, children }: ListProps<T>): ReactNode {
  if (remote.error?.code !== Code.PermissionDenied || namespace !== '')
    return <Loaded remote={remote}>{children}</Loaded>;
  return (
    <Empty title="Choose a namespace">
      You cannot list {label} in all namespaces. Type yours above and press Enter.
    </Empty>
  );
}
