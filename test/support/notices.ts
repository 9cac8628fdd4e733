/** Removes the lines that say what `ichor` waits for. Whether they appear depends on the speed of the host. */
export function withoutNotices(output: string): string {
  return output.replaceAll(/^(?:[\d:]{8}Z +)?[a-z]+ing .*\.\.\.\n/gm, '');
}
