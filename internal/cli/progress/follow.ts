import type { CommandText, Subject } from '../../../api/v1alpha1/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import type { OnActivity } from '../../engine/activity.ts';
import { briefly } from '../../operations/status/briefly.ts';
import { blockAdvice } from '../block-text.ts';
import type { CliEnvironment } from '../environment.ts';
import { wrap } from '../layout/wrap.ts';
import type { Output } from '../output.ts';
import { SLOW_MS, watchActivity } from './activity.ts';
import { LINE_INTERVAL_MS } from './activity-text.ts';
import { createEstimator, type Estimator, type KnownDurations } from './estimate.ts';
import { createLiveArea, heightOf } from './live-area.ts';
import type { Look, Picture } from './picture.ts';
import { renderPicture, SMALLEST_PICTURE } from './render.ts';
import { rotationPictureOf } from './rotation-picture.ts';
import { createStepPrinter, noteStanding } from './steps.ts';

/** Displays the progress of a rotation. */
export interface Progress {
  look(look: Look): void;
  /** Shows an action that has begun, unless it ends at once. */
  readonly onEffect: (look: Look) => void;
  readonly onActivity: OnActivity;
  /** Prints a permanent line, above the live display if there is one. */
  say(line: string): void;
  /** Stops redrawing the live display. Later output appears below it. */
  end(): void;
}

interface Display extends Pick<Progress, 'say' | 'end'> {
  look(look: Look, picture: Picture): void;
  /** Shows what the current action is doing. */
  detail(text: string): void;
}

/** Uses a live display on a terminal. Elsewhere, or with NO_COLOR, it prints one line for each change. */
export function createProgress(
  output: Output,
  clock: Clock,
  known?: KnownDurations,
  commandText?: CommandText,
  after?: CliEnvironment['after'],
): Progress {
  const estimator = createEstimator(known);
  // NO_COLOR asks for plain text, so it also turns off the live display.
  const isLive = output.color && !output.verbose;
  const display = (isLive ? livePicture : plainLines)(output, clock, estimator, commandText);
  const slow = watchActivity(after, isLive ? SLOW_MS : LINE_INTERVAL_MS, (text) => display.detail(text));
  const show = (look: Look): void => display.look(look, rotationPictureOf(look, known?.settings));
  let begun: Disposable | undefined;
  function endEffect(): void {
    begun?.[Symbol.dispose]();
    slow.onActivity(undefined);
  }
  return {
    look(look) {
      endEffect();
      show(look);
    },
    onEffect(look) {
      endEffect();
      begun = after?.(SLOW_MS, () => show(look));
    },
    onActivity(activity) {
      estimator.onActivity(activity, clock.monotonic());
      slow.onActivity(activity);
    },
    say: (line) => display.say(line),
    end() {
      endEffect();
      display.end();
    },
  };
}

/** What the live display shows. */
interface Frame {
  readonly picture: Picture;
  readonly subject: Subject | undefined;
  readonly createdAt: number;
  readonly leftMs: number;
  /** The best remedy for a blocked operation, or empty. */
  readonly advice: string;
  /** The other remedies, which are printed once above the display. */
  readonly others: readonly string[];
}

const RESUMES = 'While Ichor runs, it resumes by itself once the cause is gone.';

function livePicture(output: Output, clock: Clock, estimator: Estimator, commandText?: CommandText): Display {
  const { people, color } = output;
  const area = createLiveArea(people, output.notices);
  let frame: Frame | undefined;
  let advisedAbove = '';

  function draw({ picture, subject, createdAt, leftMs, advice, others }: Frame, said: string, detail?: string): void {
    const { columns, rows = Number.POSITIVE_INFINITY } = people;
    const wrapped = advice === '' ? '' : `${wrap(advice, columns)}\n`;
    // Advice that is too tall to fit under the live display is printed once above it.
    const below = heightOf(wrapped, columns) + SMALLEST_PICTURE <= rows ? wrapped : '';
    const once = others.map((line) => `${wrap(line, columns)}\n`).join('') + (below === '' ? wrapped : '');
    const above = once === advisedAbove ? '' : once;
    advisedAbove = once;
    const lines = renderPicture(
      { ...picture, message: detail ?? briefly({ ...picture, subject, nodes: nodesIn(picture) }) },
      {
        columns,
        rows: rows - heightOf(below, columns),
        color,
        elapsedMs: Math.max(0, clock.now() - createdAt),
        leftMs,
      },
    );
    area.draw({ above: said + above, lines, below });
  }

  return {
    look(look, picture) {
      const { metadata, status } = look.operation;
      noteStanding(output, { ...status, ...picture, nodes: nodesIn(picture) });
      const remedies = picture.isBlocked
        ? blockAdvice({ reason: picture.reason, remedies: status.remedies }, commandText)
        : undefined;
      frame = {
        picture,
        subject: status.subject,
        createdAt: Date.parse(metadata.creationTimestamp),
        leftMs: estimator.look(picture, clock.monotonic()),
        advice: remedies ? `${RESUMES}\n${remedies.best}` : '',
        others: remedies?.others ?? [],
      };
      draw(frame, '');
    },
    detail(text) {
      if (frame === undefined) output.say(text);
      else if (!frame.picture.isBlocked)
        draw({ ...frame, leftMs: estimator.look(frame.picture, clock.monotonic()) }, '', text);
    },
    say: (line) => (frame === undefined ? output.say(line) : draw(frame, `${wrap(line, people.columns)}\n`)),
    end() {
      area.release();
      frame = undefined;
    },
  };
}

function plainLines(output: Output, clock: Clock, estimator: Estimator, commandText?: CommandText): Display {
  const printStep = createStepPrinter(output, clock, commandText);
  return {
    look(look, picture) {
      const leftMs = estimator.look(picture, clock.monotonic());
      const { stage, remedies, subject } = look.operation.status;
      printStep({ ...picture, nodes: nodesIn(picture), stage, remedies, subject, leftMs });
    },
    detail: (text) => output.say(`${new Date(clock.now()).toISOString().slice(11, 19)}     ${text}`),
    say: (line) => output.say(line),
    end: () => undefined,
  };
}

function nodesIn({ rows }: Picture): string[] {
  return rows.map(({ machine }) => machine);
}
