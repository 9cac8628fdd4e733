/** The replies with which a working proxy says that the destination does not answer. */
const BEYOND_PROXY = /did not connect to .*(HTTP 50[234]|ConnectionRefused|Unreachable|TTLExpired)/;

/**
 * Adds the proxy that an error names to the advice for it. The proxy comes first, unless it blames the destination.
 * Observations keep only the text of an error, so this reads what `proxyNote` has written.
 */
export function withProxyAdvice(advice: string, error: string = ''): string {
  const [note = '', proxy] = / \(using (the (?:invalid )?proxy .*?)\)(?=;|$)/.exec(error) ?? [];
  if (proxy === undefined) return advice;
  // The advice may quote the error.
  const rest = advice.replace(note, '');
  if (BEYOND_PROXY.test(error)) return `${rest} Ichor connects through ${proxy}.`;
  return `Ichor cannot connect through ${proxy}. First check the proxy: its URL and login, that it is running, and that it allows the port. ${rest}`;
}
