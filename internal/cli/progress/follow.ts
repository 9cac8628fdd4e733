import { adviceText, type CommandText, type Remedy } from '../../../api/v1alpha1/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import type { OnActivity } from '../../engine/activity.ts';
import { reportText } from '../../rotation/report-text.ts';
import type { CliEnvironment } from '../environment.ts';
import { wrap } from '../layout/wrap.ts';
import type { Output } from '../output.ts';
import { SLOW_MS, watchActivity } from './activity.ts';
import { LINE_INTERVAL_MS } from './activity-text.ts';
import { createEstimator, type Estimator, type KnownDurations } from './estimate.ts';
import { createLiveArea, heightOf } from './live-area.ts';
import { type Look, type Picture, pictureOf } from './picture.ts';
import { renderPicture, SMALLEST_PICTURE } from './render.ts';
import { createStepPrinter, noteStanding, timeOfDay } from './steps.ts';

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
  function show(look: Look): void {
    const { decision, observation } = look;
    // The stored message would not do, because a countdown alone is not written. `--verbose` keeps every cause.
    const { message } = output.verbose ? decision : reportText(decision, observation);
    display.look(look, pictureOf({ ...look, decision: { ...decision, message } }, known?.settings));
  }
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
  readonly createdAt: number;
  readonly leftMs: number;
  /** The remedies of a blocked operation, best first. Absent unless it is blocked. */
  readonly remedies: readonly Remedy[] | undefined;
}

const RESUMES = 'While Ichor runs, it resumes by itself once the cause is gone.';

function livePicture(output: Output, clock: Clock, estimator: Estimator, commandText?: CommandText): Display {
  const { people, color } = output;
  const area = createLiveArea(people, output.notices);
  let frame: Frame | undefined;
  let advisedAbove = '';

  /** Every remedy if they fit under the display, and otherwise the best one. */
  function adviceFor({ picture: { reason }, remedies }: Frame, fits: (text: string) => boolean): string {
    if (remedies === undefined) return '';
    const textOf = (shown: readonly Remedy[], ...more: string[]): string =>
      `${wrap([RESUMES, adviceText({ reason, remedies: shown }, commandText), ...more].join('\n'), people.columns)}\n`;
    const all = textOf(remedies);
    if (remedies.length < 2 || fits(all)) return all;
    const explain = commandText?.(['operation', 'explain']) ?? 'ichor operation explain';
    return textOf(remedies.slice(0, 1), `For the other ways out, run: ${explain}`);
  }

  function draw(current: Frame, said: string, detail?: string): void {
    const { picture, createdAt, leftMs } = current;
    const { columns, rows = Number.POSITIVE_INFINITY } = people;
    const fits = (text: string): boolean => heightOf(text, columns) + SMALLEST_PICTURE <= rows;
    const advice = adviceFor(current, fits);
    // Advice that is too tall to fit under the live display is printed once above it.
    const [below, once] = fits(advice) ? [advice, ''] : ['', advice];
    const above = once === advisedAbove ? '' : once;
    advisedAbove = once;
    const lines = renderPicture(
      { ...picture, message: detail ?? picture.message },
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
      noteStanding(output, { ...status, ...picture });
      // The summary takes the place of a finished display.
      if (picture.reason === 'Completed') {
        area.erase();
        frame = undefined;
        return;
      }
      frame = {
        picture,
        createdAt: Date.parse(metadata.creationTimestamp),
        leftMs: estimator.look(picture, clock.monotonic()),
        remedies: picture.isBlocked ? (status.remedies ?? []) : undefined,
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
      const { stage, remedies } = look.operation.status;
      printStep({ ...picture, stage, remedies, leftMs });
    },
    detail: (text) => output.say(`${timeOfDay(clock)}     ${text}`),
    say: (line) => output.say(line),
    end: () => undefined,
  };
}
