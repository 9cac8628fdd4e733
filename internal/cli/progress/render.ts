import { styleText } from 'node:util';
import type { Cell, ProgressTable, StageProgress } from '../../operations/status/progress-table.ts';
import { wrap } from '../layout/wrap.ts';
import type { Picture } from './picture.ts';

/** Options for rendering the live display. */
export interface RenderOptions {
  readonly columns: number;
  /** The height of the terminal in lines. Absent if there is no limit. */
  readonly rows?: number | undefined;
  readonly color: boolean;
  readonly elapsedMs: number;
  readonly leftMs: number;
}

type Rows = ProgressTable['nodes'];
type Style = Parameters<typeof styleText>[0];

const CELLS: Readonly<Record<Cell, { readonly text: string; readonly style: Style }>> = {
  unaffected: { text: '–', style: 'dim' },
  pending: { text: '·', style: 'dim' },
  applied: { text: '◐ verifying', style: 'cyan' },
  draining: { text: '▽ draining', style: 'yellow' },
  rebooting: { text: '↻ rebooting', style: 'yellow' },
  done: { text: '✓', style: 'green' },
  reverting: { text: '← to undo', style: 'yellow' },
  reverted: { text: '← undone', style: 'dim' },
  late: { text: '! overdue', style: 'yellow' },
  blocked: { text: '! blocked', style: 'red' },
  unreachable: { text: '? offline', style: 'red' },
};

const MARKS: Readonly<Record<StageProgress['state'], { readonly text: string; readonly style: Style }>> = {
  done: { text: '✓', style: 'green' },
  current: { text: '●', style: 'cyan' },
  todo: { text: '·', style: 'dim' },
};

const CELL_WIDTH = 13;

/** The number of fixed lines in the live display: the title, the stages, the table heading and two empty lines. */
const FRAME = 5;

/** The fewest lines for the nodes: one node, and the count of the others. */
const FEWEST_NODE_LINES = 2;

/** The minimum terminal height for the live display. */
export const SMALLEST_PICTURE: number = FRAME + FEWEST_NODE_LINES + 2;

/** Renders lines that fit the terminal. A line that wraps or scrolls away would survive the next redraw. */
export function renderPicture(picture: Picture, options: RenderOptions): string[] {
  const { columns } = options;
  const { nodeStages, nodes } = picture.table;
  const paint = painter(options.color);
  const width = Math.max(...nodes.map((row) => row.name.length), 7);
  // The lines available for the nodes and the message. One line is reserved for the cursor.
  const room = (options.rows ?? Number.POSITIVE_INFINITY) - FRAME - 1;
  const message = messageLines(picture, columns, room - Math.min(nodes.length, FEWEST_NODE_LINES));
  const shown = shownRows(nodes, room - message.length);
  const stages = picture.stages.map(({ name, state }): Part => [`${MARKS[state].text} ${name}`, MARKS[state].style]);
  const gap = stages.map(([text]) => text).join('  ').length <= columns ? '  ' : ' ';
  return [
    title(picture, options),
    line(stages, { columns, paint, gap }),
    '',
    clip(`${''.padEnd(width)}  ${nodeStages.map((column) => column.padEnd(CELL_WIDTH)).join('')}`.trimEnd(), columns),
    ...shown.rows.map((row) => {
      const cells = row.cells.map((cell, index): Part => {
        const { text, style } = CELLS[cell];
        return [index === nodeStages.length - 1 ? text : text.padEnd(CELL_WIDTH), style];
      });
      return line([[`${clip(row.name, width).padEnd(width)}  `, 'reset'], ...cells], { columns, paint, gap: '' });
    }),
    ...(shown.more === '' ? [] : [clip(shown.more, columns)]),
    '',
    ...message.map((text) => paint(text, picture.isBlocked ? 'red' : 'reset')),
  ];
}

/** The title line. If it is too wide, the name and the targets are shortened so that the times still fit. */
function title({ operation, targets }: Picture, { columns, elapsedMs, leftMs }: RenderOptions): string {
  const times = `${duration(elapsedMs)} so far, about ${duration(leftMs)} left`;
  const count = `${targets.length} ${targets.length === 1 ? 'secret' : 'secrets'}`;
  const titles = [`${operation}: ${targets.join(', ')}`, `${operation}: ${count}`, operation];
  return titles.map((each) => `${each}  ${times}`).find(({ length }) => length <= columns) ?? clip(times, columns);
}

function messageLines({ isBlocked, message }: Picture, columns: number, room: number): string[] {
  const lines = wrap(`${isBlocked ? 'blocked: ' : ''}${message}`, columns).split('\n');
  const shown = lines.length <= room ? lines : [...lines.slice(0, Math.max(room - 1, 0)), '  …'];
  return shown.map((text) => clip(text, columns));
}

/** Selects the nodes that fit, in their original order. Active nodes take priority over waiting and finished ones. */
function shownRows(rows: Rows, room: number): { rows: Rows; more: string } {
  if (rows.length <= room) return { rows, more: '' };
  const byInterest = [...rows].sort((a, b) => interestOf(a) - interestOf(b));
  const chosen = new Set(byInterest.slice(0, Math.max(room - 1, 1)));
  const hidden = rows.length - chosen.size;
  return {
    rows: rows.filter((row) => chosen.has(row)),
    more: `… and ${hidden} more ${hidden === 1 ? 'node' : 'nodes'}`,
  };
}

/** A row's display priority. Lower values are shown first. */
function interestOf({ cells }: Rows[number]): number {
  if (cells.some((cell) => ['late', 'unreachable', 'blocked'].includes(cell))) return -1;
  if (cells.some((cell) => !['pending', 'done', 'unaffected'].includes(cell))) return 0;
  return cells.includes('pending') ? 1 : 2;
}

/** Text and its style. */
type Part = readonly [text: string, style: Style];

/** Joins styled parts into one line, truncated at the terminal's width. */
function line(
  parts: readonly Part[],
  { columns, paint, gap }: { columns: number; paint: (text: string, style: Style) => string; gap: string },
): string {
  const whole = parts
    .map(([text]) => text)
    .join(gap)
    .trimEnd();
  const end = whole.length <= columns ? whole.length : Math.max(columns - 1, 0);
  let at = 0;
  const painted = parts.map(([text, style], index) => {
    const before = index === 0 ? '' : gap.slice(0, Math.max(end - at, 0));
    at += index === 0 ? 0 : gap.length;
    const kept = text.slice(0, Math.max(end - at, 0));
    at += text.length;
    return `${before}${kept === '' ? '' : paint(kept, style)}`;
  });
  return `${painted.join('')}${end < whole.length ? '…' : ''}`;
}

function painter(color: boolean): (text: string, style: Style) => string {
  return (text, style) => (color ? styleText(style, text, { validateStream: false }) : text);
}

/** Formats a duration, such as `42 s`, `3 min 10 s` or `1 h 5 min`. */
export function duration(ms: number): string {
  const seconds = Math.round(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return seconds % 60 === 0 ? `${minutes} min` : `${minutes} min ${seconds % 60} s`;
  return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

/** Truncates a line to the terminal's width, because a wrapped line would not be erased by the next redraw. */
function clip(text: string, columns: number): string {
  return text.length <= columns ? text : `${text.slice(0, Math.max(columns - 1, 0))}…`;
}
