import type { TextSink } from '../environment.ts';
import type { Notices } from './notices.ts';

/** What one redraw of the live display prints. `above` and `below` are empty or end with a newline. */
export interface Content {
  /** Text that is printed once above the display, and stays after a redraw. */
  readonly above: string;
  /** The lines that are redrawn each time. None may be wider than the terminal. */
  readonly lines: readonly string[];
  /** Text under the display. It is not redrawn while unchanged, so that the user can select a command in it. */
  readonly below: string;
}

/** The rows at the bottom of a terminal that are redrawn in place. */
export interface LiveArea {
  draw(content: Content): void;
  /** Leaves the current rows on the screen. The next `draw` starts below them. */
  release(): void;
  /** Removes the current rows from the screen, and releases the area. */
  erase(): void;
}

const CSI = '\u001b[';

export function createLiveArea(terminal: TextSink, notices?: Notices): LiveArea {
  let drawn: Content | undefined;
  let holds: (Disposable | undefined)[] = [];
  const heightBelow = (): number => heightOf(drawn?.below ?? '', terminal.columns);
  const moveToTop = (): string => (drawn === undefined ? '' : `\r${CSI}${drawn.lines.length + heightBelow()}A`);
  function release(): void {
    for (const hold of holds.splice(0)) hold?.[Symbol.dispose]();
    drawn = undefined;
  }
  return {
    draw(content) {
      // A notice or the echo of Enter would move the cursor, and the next redraw would leave rows behind.
      if (drawn === undefined) holds = [notices?.hold(), terminal.muteEcho?.()];
      const { above, lines, below } = content;
      const [rowsBelow, toTop] = [heightBelow(), moveToTop()];
      if (above === '' && below !== '' && drawn?.below === below && drawn.lines.length === lines.length)
        terminal.write(`${toTop}${lines.map((line) => `${CSI}2K${line}\n`).join('')}${CSI}${rowsBelow}B`);
      else terminal.write(`${toTop && `${toTop}${CSI}0J`}${above}${lines.join('\n')}\n${below}`);
      drawn = content;
    },
    release,
    erase() {
      if (drawn !== undefined) terminal.write(`${moveToTop()}${CSI}0J`);
      release();
    },
  };
}

/** How many rows these complete lines take on a terminal. */
export function heightOf(text: string, columns: number): number {
  const lines = text.split('\n').slice(0, -1);
  return lines.reduce((rows, { length }) => rows + Math.max(1, Math.ceil(length / columns)), 0);
}
