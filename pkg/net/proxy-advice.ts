// Observations keep only the text of an error, so this file reads what `proxyNote` has written there.
const NOTE = / \(using (the (?:invalid )?proxy .*?)\)(?=;|$)/;

/** A timeout, a closed connection or a 5xx is not among these, because a node that is down can cause those too. */
const AT_PROXY: readonly RegExp[] = [
  /invalid proxy URL/,
  /: (connection refused|no such host|no route to host|ECONNREFUSED|ENOTFOUND|EAI_AGAIN|E[A-Z]+UNREACH) \(/,
  /did not connect to [^(]*(HTTP 4\d\d|NotAllowed|authentication|certificate)/i,
];

/** Whether an error shows that a proxy is down, refuses the connection or has an invalid URL. */
export function isProxyFault(error: string = ''): boolean {
  return NOTE.test(error) && AT_PROXY.some((pattern) => pattern.test(error));
}

/**
 * Adds the proxy that an error names to the advice for it. The proxy comes first if it is at fault. This replaces an
 * earlier sentence about that proxy, which a stored remedy has.
 */
export function withProxyAdvice(advice: string, error: string = ''): string {
  const [note = '', proxy] = NOTE.exec(error) ?? [];
  if (proxy === undefined) return advice;
  const route = `Ichor connects through ${proxy}.`;
  const fault = proxy.startsWith('the invalid')
    ? `Correct ${proxy}. `
    : `Check that the proxy is running, accepts your login and allows the port: Ichor cannot connect through ${proxy}. `;
  // The advice may quote the error.
  const rest = [note, fault, ` ${route}`, `\n${route}`].reduce((text, said) => text.replaceAll(said, ''), advice);
  if (isProxyFault(error) || advice.includes(fault)) return `${fault}${rest}`;
  return `${rest}${/^.*\.$/.test(rest) ? ' ' : '\n'}${route}`;
}
