/** Quotes one word for a POSIX shell, so that a suggested command is safe to paste whatever a file is called. */
export function shellQuote(word: string): string {
  return /^[\w@%+:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
