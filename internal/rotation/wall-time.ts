/** A moment on the operation's clock, which measures waits and stands still while the host sleeps. */
export interface OperationMoment {
  readonly now: number;
  /** How far the wall clock is ahead of `now`. */
  readonly aheadMs?: number | undefined;
}

/** The later of the two clocks. Use it for a date, or for the age of something that the cluster has dated. */
export function wallTime({ now, aheadMs = 0 }: OperationMoment): number {
  return now + Math.max(0, aheadMs);
}

/** `wallTime` in the format of the status. */
export function wallDate(moment: OperationMoment): string {
  return new Date(wallTime(moment)).toISOString();
}

/** A time of day for a message. The web UI shows it in the browser's zone. */
export function clockText(time: number): string {
  return `${new Date(time).toISOString().slice(11, 19)} UTC`;
}
