import type { ConnectError } from '@connectrpc/connect';
import { useSyncExternalStore } from 'react';
import { tokenIn } from './token-text.ts';

// The token is kept per tab and sent as a header. With no cookie, another site cannot make a call as the user. A new
// tab gets it from an open tab of the same origin, so it is stored nowhere that outlasts the tabs.
const KEY = 'ichor.token';

type TabMessage = { readonly kind: 'ask' } | { readonly kind: 'offer' | 'sign-out'; readonly token: string };

let tabs: BroadcastChannel | undefined;

/** Whether this tab takes another tab's token. That ends once it has a user, so that it never becomes someone else. */
let mayBorrow = true;

let rejection: ConnectError | undefined;

/** Whether the user's last link or entry had no usable token. */
let isMalformed = false;

function tell(message: TabMessage): void {
  tabs?.postMessage(message);
}

/** Asks the other tabs for their token if this one has none, and answers them from now on. */
export function shareToken(): void {
  tabs = new BroadcastChannel(KEY);
  tabs.addEventListener('message', ({ data }: MessageEvent<TabMessage>) => {
    const token = readToken();
    if (data.kind === 'ask') {
      if (token !== null) tell({ kind: 'offer', token });
    } else if (data.kind === 'sign-out') {
      if (data.token === token) setToken(null);
    } else if (mayBorrow && token === null) setToken(data.token);
  });
  if (readToken() === null) tell({ kind: 'ask' });
}

/** Called when the user has entered a token, or the server has accepted one. */
export function stopBorrowing(): void {
  mayBorrow = false;
}

/** Drops a rejected token from every tab, because a hidden one would go on offering it. Another may have a good one. */
export function rejectToken(error: ConnectError): void {
  rejection = error;
  signOut();
  if (mayBorrow) tell({ kind: 'ask' });
}

/** Why the server rejected the token that this tab had last, if it did. */
export function lastRejection(): ConnectError | undefined {
  return rejection;
}

/** Signs out every tab that has this tab's token. */
export function signOut(): void {
  const token = readToken();
  if (token !== null) tell({ kind: 'sign-out', token });
  setToken(null);
}

export function readToken(): string | null {
  return sessionStorage.getItem(KEY);
}

/** Signs in, or signs out with `null`. */
export function setToken(token: string | null): void {
  if (token === null) sessionStorage.removeItem(KEY);
  else {
    sessionStorage.setItem(KEY, token);
    rejection = undefined;
    isMalformed = false;
  }
  dispatchEvent(new Event(KEY));
}

/** Signs in with the token in the link that `ichor ui` prints, and removes the token from the address bar. */
export function adoptLaunchToken(): void {
  const { hash } = location;
  // A link may have been cut off anywhere.
  if (hash === '' || !'#token'.startsWith(hash.slice(0, 6))) return;
  history.replaceState(null, '', location.pathname + location.search);
  const token = hash.startsWith('#token=') ? tokenIn(hash) : undefined;
  if (token === undefined) setMalformed(true);
  else setToken(token);
}

export function setMalformed(value: boolean): void {
  isMalformed = value;
  dispatchEvent(new Event(KEY));
}

export function useMalformed(): boolean {
  return useSyncExternalStore(subscribe, () => isMalformed);
}

function subscribe(onChange: () => void): () => void {
  addEventListener(KEY, onChange);
  return () => removeEventListener(KEY, onChange);
}

export function useToken(): string | null {
  return useSyncExternalStore(subscribe, readToken);
}
