import type { TextSink } from '../environment.ts';

/** One state of the area. Each text is empty or ends with a newline. */
export interface Content {
  /** Printed once. It stays when the area is redrawn. */
  readonly above: string;
  /** Redrawn each time. None may be wider than the terminal. */
  readonly lines: readonly string[];
  /** Left untouched while it stays the same, so that a command in it can be selected. */
  readonly below: string;
}

/** The rows at the bottom of a terminal that are redrawn in place. */
export interface LiveArea {
  draw(content: Content): void;
  /** Leaves the area as it is. The next one starts under it. */
  release(): void;
}

const CSI = '\u001b[';

export function createLiveArea(terminal: TextSink): LiveArea {
  let drawn: Content | undefined;
  return {
    draw(content) {
      const { above, lines, below } = content;
      const rowsBelow = heightOf(drawn?.below ?? '', terminal.columns);
      const toTop = drawn === undefined ? '' : `\r${CSI}${drawn.lines.length + rowsBelow}A`;
      if (above === '' && below !== '' && drawn?.below === below && drawn.lines.length === lines.length)
        terminal.write(`${toTop}${lines.map((line) => `${CSI}2K${line}\n`).join('')}${CSI}${rowsBelow}B`);
      else terminal.write(`${toTop && `${toTop}${CSI}0J`}${above}${lines.join('\n')}\n${below}`);
      drawn = content;
    },
    release() {
      drawn = undefined;
    },
  };
}

/** How many rows these complete lines take on a terminal. */
export function heightOf(text: string, columns: number): number {
  const lines = text.split('\n').slice(0, -1);
  return lines.reduce((rows, { length }) => rows + Math.max(1, Math.ceil(length / columns)), 0);
}
