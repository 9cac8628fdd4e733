const UNPRINTABLE = /[\p{C}\p{Zl}\p{Zp}]/gu;

/** Untrusted text for display: cut to `limit`, without control, formatting and line-breaking characters. */
export function printable(text: string, limit: number = 200): string {
  // Joining makes a copy. A slice alone would keep the whole text in memory.
  const cut = text.length <= limit ? text : [...text.slice(0, limit - 1), '…'].join('');
  return cut.replaceAll(UNPRINTABLE, '');
}
