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

/** What a terminal shows after some output. It knows the control sequences that Ichor and readline use. */
export interface Screen {
  /** Every row, including those that have scrolled away. */
  readonly rows: readonly string[];
  /** The rows that ended in the middle of a word at any time. */
  readonly splitRows: readonly string[];
}

const TOKEN = new RegExp(`${'\u001b'}\\[([\\d;]*)([A-Za-z])|.`, 'gsu');

/** Plays output on a terminal of this size. The cursor cannot move up into rows that have scrolled away. */
export function screenAfter(output: string, { columns, height }: { columns: number; height: number }): Screen {
  const cells: string[][] = [[]];
  const splitRows: string[] = [];
  let [row, column] = [0, 0];
  const textOf = (each: readonly (string | undefined)[]): string => Array.from(each, (cell) => cell ?? ' ').join('');
  function control(command: string, count: number): void {
    if (command === 'A') row = Math.max(row - count, cells.length - height, 0);
    else if (command === 'B') row += count;
    else if (command === 'G') column = count - 1;
    else if (command === 'K') cells[row] = [];
    else if (command === 'J') cells.fill([], row + 1).splice(row, 1, cells[row]?.slice(0, column) ?? []);
    else if (command !== 'm') throw new Error(`unknown control sequence ${command}`);
  }
  for (const [token, count, command] of output.matchAll(TOKEN)) {
    if (command !== undefined) control(command, Number(count) || 1);
    else if (token === '\r') column = 0;
    else if (token === '\n') row += 1;
    else {
      if (column === columns) {
        const full = textOf(cells[row] ?? []);
        if (token !== ' ' && !full.endsWith(' ')) splitRows.push(full);
        [row, column] = [row + 1, 0];
      }
      cells[row] = Object.assign([...(cells[row] ?? [])], { [column++]: token });
    }
    cells[row] ??= [];
  }
  const text = Array.from(cells, (each) => textOf(each ?? []).trimEnd()).join('\n');
  return { rows: text.trimEnd().split('\n'), splitRows };
}
