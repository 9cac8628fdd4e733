import { type Timestamp, timestampMs } from '@bufbuild/protobuf/wkt';
import { dateTime } from '../format.ts';

export function isDue(nextRunAt: Timestamp | undefined): boolean {
  return nextRunAt !== undefined && timestampMs(nextRunAt) <= Date.now();
}

/** The time of a policy's next rotation, worded so that a time in the past does not look like a plan. */
export function nextRunText(nextRunAt: Timestamp | undefined): string {
  return `${isDue(nextRunAt) ? 'due since ' : ''}${dateTime(nextRunAt)}`;
}
