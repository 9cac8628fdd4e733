/** The token in a text that is a token or a link from Ichor. Undefined if it has none that a header could carry. */
export function tokenIn(text: string): string | undefined {
  const fragment = /#(token=.*)/s.exec(text)?.[1];
  const token = (fragment === undefined ? text : (new URLSearchParams(fragment).get('token') ?? '')).trim();
  return /^[!-~]+$/.test(token) && !/^https?:\/\//.test(token) ? token : undefined;
}
