/** The token in a text that is a token or a link from Ichor. Undefined if it has none that a header could carry. */
export function tokenIn(text: string): string | undefined {
  const fragment = /#(token=.*)/s.exec(text)?.[1];
  // A link is often copied with the punctuation of the sentence around it.
  const linked = new URLSearchParams(fragment)
    .get('token')
    ?.trim()
    .replace(/[.,;:!?)\]>'"`]+$/, '');
  const token = linked ?? text.trim();
  return /^[!-~]+$/.test(token) && !/^https?:\/\//.test(token) ? token : undefined;
}
