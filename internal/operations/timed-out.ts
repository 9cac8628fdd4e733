/** The reason with which `--timeout` aborts a command's signal. It has the name of the reason for Ctrl-C. */
export class TimedOut extends Error {
  override readonly name = 'AbortError';
}

/** Whether `--timeout`, and not the user, has interrupted the command. */
export function hasTimedOut(interrupted: AbortSignal): boolean {
  return interrupted.reason instanceof TimedOut;
}
