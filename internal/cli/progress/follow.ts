import { adviceText, type CommandText } from '../../../api/v1alpha1/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import { briefly } from '../../operations/status/briefly.ts';
import type { Output } from '../output.ts';
import { createEstimator, type Estimator, type KnownDurations } from './estimate.ts';
import type { Look, Picture } from './picture.ts';
import { renderPicture } from './render.ts';
import { rotationPictureOf } from './rotation-picture.ts';
import { createStepPrinter } from './steps.ts';

/** Shows people how a rotation goes. */
export interface Progress {
  look(look: Look): void;
  /** One line that stays, above the picture where there is one. */
  say(line: string): void;
  /** The picture stays as it is; what is printed next comes below it. */
  end(): void;
}

/** A live picture on a terminal; lines, one for every news, everywhere else and with NO_COLOR. */
export function createProgress(
  output: Output,
  clock: Clock,
  known?: KnownDurations,
  commandText?: CommandText,
): Progress {
  const estimator = createEstimator(known);
  // NO_COLOR asks for plain text; a picture that is drawn over and over is not that.
  return (output.color && !output.verbose ? livePicture : plainLines)(output, clock, estimator, commandText);
}

function livePicture(output: Output, clock: Clock, estimator: Estimator, commandText?: CommandText): Progress {
  const { people } = output;
  const started = clock.monotonic();
  let drawn = 0;
  let advised = '';

  const erase = (): string => (drawn === 0 ? '' : `\r\u001b[${drawn}A\u001b[0J`);
  let last: Picture | undefined;
  let leftMs: number | undefined;

  function draw(before: string): void {
    if (last === undefined) {
      people.write(before);
      return;
    }
    const lines = renderPicture(
      { ...last, message: briefly({ ...last, nodes: nodesIn(last) }) },
      {
        columns: people.columns,
        rows: people.rows,
        color: output.color,
        elapsedMs: clock.monotonic() - started,
        leftMs,
      },
    );
    people.write(`${erase()}${before}${lines.join('\n')}\n`);
    drawn = lines.length;
  }

  return {
    look(look) {
      last = rotationPictureOf(look);
      leftMs = estimator.look(last, clock.monotonic());
      const { status } = look.operation;
      // Above the picture, where a command stays whole and can be copied.
      const advice = status.phase === 'Paused' && status.remedies ? `${adviceText(status, commandText)}\n` : '';
      draw(advice === advised ? '' : advice);
      advised = advice;
    },
    say: (line) => draw(`${line}\n`),
    end() {
      drawn = 0;
      last = undefined;
    },
  };
}

function plainLines(output: Output, clock: Clock, estimator: Estimator, commandText?: CommandText): Progress {
  const printStep = createStepPrinter(output, clock, commandText);
  return {
    look(look) {
      const picture = rotationPictureOf(look);
      const leftMs = estimator.look(picture, clock.monotonic());
      const { stage, remedies } = look.operation.status;
      printStep({ ...picture, nodes: nodesIn(picture), stage, remedies, leftMs });
    },
    say: (line) => output.say(line),
    end: () => undefined,
  };
}

function nodesIn({ rows }: Picture): string[] {
  return rows.map(({ machine }) => machine);
}
