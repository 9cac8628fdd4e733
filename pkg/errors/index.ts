/** The text of whatever was thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Whether a deadline ended a call, as the kind, code or name of its error or of a cause says. */
export function isTimeoutError(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  const { name, kind, code, cause }: Error & { kind?: unknown; code?: unknown } = error;
  return kind === 'timeout' || code === 'ETIMEDOUT' || name === 'TimeoutError' || isTimeoutError(cause);
}
