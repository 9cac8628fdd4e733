/**
 * Creates an error without a stack trace, for a simulated node's reply. Callers use only its kind and message, and
 * capturing an async stack takes longer than the call itself.
 */
export function withoutStack<E extends Error>(make: () => E): E {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    return make();
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}
