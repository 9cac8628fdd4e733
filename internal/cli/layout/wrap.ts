import type { TextSink } from '../environment.ts';
import { fill, wrapLine } from './prose.ts';
import { fitTable, tableAt } from './table.ts';

/** Wraps human-readable text if the sink is a terminal, and otherwise returns it unchanged. */
export function wrapFor(sink: TextSink, text: string): string {
  return sink.isTerminal ? wrap(text, sink.columns) : text;
}

/** As `wrapFor`, for a help text whose paragraphs already have line breaks. Indented and short lines keep theirs. */
export function reflowFor(sink: TextSink, text: string): string {
  if (!sink.isTerminal) return text;
  const lines = text.replaceAll(/(?<=^\S.{59,})\n(?=\S)/gm, ' ').split('\n');
  const isParagraph = (line: string): boolean => /^\S/.test(line) && line.length > sink.columns;
  return lines
    .flatMap((line) => (isParagraph(line) ? fill('', line, '', sink.columns) : wrapLine(line, sink.columns)))
    .join('\n');
}

/** Fits prose and tables into a width. It breaks no word and no command. */
export function wrap(text: string, columns: number): string {
  const lines = text.split('\n');
  const wrapped: string[][] = [];
  for (let at = 0; at < lines.length;) {
    const table = tableAt(lines, at);
    wrapped.push(table ? fitTable(table, columns) : wrapLine(lines[at] ?? '', columns));
    at += table?.lines.length ?? 1;
  }
  return wrapped.flat().join('\n');
}
