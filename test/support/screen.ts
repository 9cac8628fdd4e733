/** The rows that a terminal of this width shows for some text without control characters. */
export function rowsOf(text: string, columns: number): string[] {
  return text.split('\n').flatMap((line) => line.match(new RegExp(`.{1,${columns}}`, 'g')) ?? ['']);
}

/** The words that a terminal of this width splits over two rows. */
export function splitWords(text: string, columns: number): string[] {
  return text
    .split('\n')
    .flatMap((line) => [...line.matchAll(/\S+/g)])
    .filter(({ index, 0: word }) => (index % columns) + word.length > columns)
    .map(([word]) => word);
}
