import { fill, MIN_PROSE_COLUMNS } from './prose.ts';

const HEADING = /^ *[A-Z]+(?: [A-Z]+)*(?: {2,}[A-Z]+(?: [A-Z]+)*)+$/;

/** The lines of a table that `textTable` has aligned, and the offset of each column. */
export interface Table {
  readonly lines: readonly string[];
  readonly starts: readonly number[];
}

/** The table whose heading is the line at `index`, if there is one. */
export function tableAt(lines: readonly string[], index: number): Table | undefined {
  const heading = lines[index] ?? '';
  if (!HEADING.test(heading)) return undefined;
  const starts = [...heading.matchAll(/\S+(?: \S+)*/g)].map((match) => match.index);
  const isRow = (line: string): boolean =>
    line.length > (starts[1] ?? 0) && starts.slice(1).every((start) => line.slice(start - 2, start).trim() === '');
  const end = lines.findIndex((line, at) => at > index && !isRow(line));
  return { lines: lines.slice(index, end < 0 ? undefined : end), starts };
}

/** Wraps the last column of a wide table. If that leaves too little room, the columns that do not fit go under each row. */
export function fitTable({ lines, starts }: Table, columns: number): string[] {
  if (lines.every((line) => line.length <= columns)) return [...lines];
  const last = starts.at(-1) ?? 0;
  if (last + MIN_PROSE_COLUMNS <= columns)
    return lines.flatMap((line) =>
      line.length <= columns ? [line] : fill(line.slice(0, last), line.slice(last), ' '.repeat(last), columns),
    );
  const kept = Math.max(
    1,
    starts.findLastIndex((start) => start - 2 <= columns),
  );
  const movedCells = (line: string): string[] =>
    starts.slice(kept).map((start, index) => line.slice(start, starts[kept + index + 1]).trim());
  const [heading = '', ...rows] = lines;
  const labels = movedCells(heading).map((label) => (label === 'MESSAGE' ? '' : `${label.toLowerCase()}: `));
  const indent = ' '.repeat((starts[0] ?? 0) + 4);
  const keptCells = (line: string): string => line.slice(0, starts[kept]).trimEnd();
  return [
    keptCells(heading),
    ...rows.flatMap((row) => {
      const moved = movedCells(row).flatMap((cell, index) => (/^-?$/.test(cell) ? [] : `${labels[index]}${cell}`));
      return [keptCells(row), ...fill(indent, moved.join('; '), indent, columns)];
    }),
  ];
}
