import { useSyncExternalStore } from 'react';

// The token is kept per tab and sent as a header. With no cookie, another site cannot make a call as the user.
const KEY = 'ichor.token';

export function readToken(): string | null {
  return sessionStorage.getItem(KEY);
}

/** Signs in, or signs out with `null`. */
export function setToken(token: string | null): void {
  if (token === null) sessionStorage.removeItem(KEY);
  else sessionStorage.setItem(KEY, token);
  dispatchEvent(new Event(KEY));
}

/** Signs in with the token in the link that `ichor ui` prints, and removes the token from the address bar. */
export function adoptLaunchToken(): void {
  const token = new URLSearchParams(location.hash.slice(1)).get('token');
  if (token === null) return;
  history.replaceState(null, '', location.pathname + location.search);
  setToken(token);
}

function subscribe(onChange: () => void): () => void {
  addEventListener(KEY, onChange);
  return () => removeEventListener(KEY, onChange);
}

export function useToken(): string | null {
  return useSyncExternalStore(subscribe, readToken);
}
