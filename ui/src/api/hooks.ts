import { Code, ConnectError } from '@connectrpc/connect';
import { useCallback, useEffect, useState, useSyncExternalStore } from 'react';
import { isRefusal } from './client.ts';
import { rejectToken, stopBorrowing } from './token.ts';

/**
 * Data from the server. While it loads, neither field is set. If both are set, the connection was lost and `data` is
 * the last known state.
 */
export interface Remote<T> {
  readonly data?: T | undefined;
  readonly error?: ConnectError | undefined;
}

/** Yields values, and `undefined` as a heartbeat. */
type Source<T> = (signal: AbortSignal) => AsyncIterable<T | undefined>;

const RETRY_MS = 1_500;

/** What is not found may be restored, or be created again under the same name. */
const NOT_FOUND_RETRY_MS = 5_000;

/**
 * A stream with no heartbeat for this long counts as lost, because a server whose node reboots closes no connection.
 */
const SILENCE_MS = 25_000;

/**
 * Subscribes to a stream, and reopens it `againMs` after it ends or soon after it fails. `source` must be memoized. The
 * stream is closed while the tab is hidden, because over HTTP/1.1 all tabs share six connections.
 */
export function useStream<T>(source: Source<T>, againMs = 100): Remote<T> {
  const [remote, setRemote] = useState<Remote<T> & { readonly source?: Source<T> }>({});
  const isHidden = useSyncExternalStore(onVisibilityChange, () => document.hidden);
  useEffect(() => {
    if (isHidden) return undefined;
    const unmounted = new AbortController();
    let timer: number | undefined;
    async function open(): Promise<void> {
      let waitMs: number | undefined = againMs;
      try {
        await consume(source, unmounted.signal, (data) => setRemote({ source, data }));
      } catch (cause) {
        if (unmounted.signal.aborted) return;
        const error = ConnectError.from(cause);
        if (error.code === Code.Unauthenticated) return rejectToken(error);
        const isRefused = isRefusal(error);
        setRemote((last) => ({ source, data: last.source === source && !isRefused ? last.data : undefined, error }));
        waitMs = retryMsAfter(error);
      }
      if (waitMs !== undefined && !unmounted.signal.aborted) timer = window.setTimeout(() => void open(), waitMs);
    }
    void open();
    return () => {
      unmounted.abort();
      clearTimeout(timer);
    };
  }, [source, againMs, isHidden]);
  return remote.source === source ? remote : {};
}

function retryMsAfter(error: ConnectError): number | undefined {
  if (error.code === Code.NotFound) return NOT_FOUND_RETRY_MS;
  return isRefusal(error) ? undefined : RETRY_MS;
}

function onVisibilityChange(listener: () => void): () => void {
  document.addEventListener('visibilitychange', listener);
  return () => document.removeEventListener('visibilitychange', listener);
}

async function consume<T>(source: Source<T>, signal: AbortSignal, onData: (data: T) => void): Promise<void> {
  const silent = new AbortController();
  const arm = (): number => window.setTimeout(() => silent.abort('The server is not responding.'), SILENCE_MS);
  let watchdog = arm();
  try {
    for await (const data of source(AbortSignal.any([signal, silent.signal]))) {
      clearTimeout(watchdog);
      watchdog = arm();
      stopBorrowing();
      if (data !== undefined) onData(data);
    }
  } finally {
    clearTimeout(watchdog);
  }
}

/** Calls a memoized function repeatedly. */
export function usePoll<T>(load: (signal: AbortSignal) => Promise<T>, everyMs: number): Remote<T> {
  const source = useCallback(
    async function* (signal: AbortSignal) {
      yield await load(signal);
    },
    [load],
  );
  return useStream(source, everyMs);
}

/** How long a call may take before the user is told that it has no answer yet. */
const LATE_MS = 3_000;

export interface Action {
  readonly isPending: boolean;
  /** Whether the call has been pending for a while. */
  readonly isLate: boolean;
  readonly error: ConnectError | undefined;
  /** What the call may still do without an answer, such as "The rotation may still start". A read has none. */
  readonly effect: string | undefined;
  run(work: () => Promise<unknown>, effect?: string): void;
  /** Forgets the error. */
  readonly clear: () => void;
}

/** The state of a call that the user starts. */
export function useAction(): Action {
  const [isPending, setPending] = useState(false);
  const [error, setError] = useState<ConnectError>();
  const [isLate, setLate] = useState(false);
  const [effect, setEffect] = useState<string>();
  function run(work: () => Promise<unknown>, itsEffect?: string): void {
    const timer = window.setTimeout(() => setLate(true), LATE_MS);
    setPending(true);
    setEffect(itsEffect);
    setError(undefined);
    work()
      .catch((cause: unknown) => setError(ConnectError.from(cause)))
      .finally(() => {
        clearTimeout(timer);
        setLate(false);
        setPending(false);
      });
  }
  const clear = useCallback(() => setError(undefined), []);
  return { isPending, isLate, error, effect, run, clear };
}
