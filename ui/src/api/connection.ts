import type { ConnectError } from '@connectrpc/connect';
import { type Context, createContext } from 'react';

/** The session's store: `directory` for `ichor ui`, or `kubernetes`. Undefined until the server has answered. */
export const SessionStore: Context<string | undefined> = createContext<string | undefined>(undefined);

/** Why the page gets no updates. While it is set, the page shows the last known state. */
export const PageError: Context<ConnectError | undefined> = createContext<ConnectError | undefined>(undefined);
