const ACCOUNT = Buffer.from('system:serviceaccount:');
const WATCH = Buffer.from('"watch"');
const LOGGED_AT = Buffer.from('"stageTimestamp":"');

/** The length of `2026-03-01T12:00:00`. */
const SECOND_LENGTH = 19;

/**
 * Selects the lines of an audit log that the outcomes of workloads depend on: the requests of service accounts, every
 * watch, and one line for each second in which the server ran. A line in an unexpected form is selected too.
 */
export function createWorkloadFilter(): (line: Buffer) => boolean {
  let lastSecond = '';
  return (line) => {
    if (line.includes(ACCOUNT) || line.includes(WATCH)) return true;
    const at = line.lastIndexOf(LOGGED_AT);
    if (at < 0) return true;
    const second = line.toString('latin1', at + LOGGED_AT.length, at + LOGGED_AT.length + SECOND_LENGTH);
    const isNew = second !== lastSecond;
    lastSecond = second;
    return isNew;
  };
}
