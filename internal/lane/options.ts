import { parseArgs } from 'node:util';
import { messageOf } from '../../pkg/errors/index.ts';
import { STEPS } from './steps/index.ts';

/** The parsed command line. */
export interface LaneOptions {
  readonly directory: string;
  readonly yes: boolean;
  /** The steps to run. Undefined means all. */
  readonly only: readonly string[] | undefined;
  readonly reports: string | undefined;
  readonly identity: string | undefined;
  readonly ichor: string | undefined;
  readonly powerOff: string | undefined;
  readonly powerOn: string | undefined;
}

/** The help text. */
export const LANE_USAGE = `usage: npm run lane -- --dir DIR [OPTIONS]

Runs "ichor cluster verify" from source on a cluster directory. It rotates every secret, kills ichor during a
rotation, aborts one, and writes a report. It reboots the control planes, so use a cluster that you can spare.

  --dir DIR            the cluster directory
  --yes                do not ask before each disruptive step
  --only STEP,STEP     run only these steps; most need "before"
  --reports DIR        directory for the report and an encrypted etcd snapshot (default: DIR/lane-TIME)
  --identity FILE      age identity that decrypts the bundle (for a passphrase, set ICHOR_PASSPHRASE)
  --ichor FILE         the ichor to test (default: this source tree)
  --power-off COMMAND  shell command that powers off the node named in $1 (default: ask you)
  --power-on COMMAND   shell command that powers it on again

Steps:
${STEPS.map(({ id, title, disturbs }) => `  ${id.padEnd(12)} ${title}${disturbs === undefined ? '' : `\n${' '.repeat(15)}${disturbs}`}`).join('\n')}

Exit codes: 0 passed, 1 a check failed, 2 invalid command line, 3 a step was skipped or incomplete.
`;

/** The command line is invalid. The message says why. */
export class UsageError extends Error {}

/** Parses the command line. Returns `help` for --help. */
export function readOptions(argv: readonly string[]): LaneOptions | 'help' {
  const values = parsed(argv);
  if (values.help === true) return 'help';
  const only = values.only?.split(',').map((id) => id.trim());
  if (values.dir === undefined) throw new UsageError('--dir is required');
  const options = {
    directory: values.dir,
    yes: values.yes === true,
    only,
    reports: values.reports,
    identity: values.identity,
    ichor: values.ichor,
    powerOff: values['power-off'],
    powerOn: values['power-on'],
  };
  const problem = problemWith(options);
  if (problem !== undefined) throw new UsageError(problem);
  return options;
}

/** Why these options are invalid, if they are. */
export function problemWith({
  only,
  powerOff,
  powerOn,
}: Pick<LaneOptions, 'only' | 'powerOff' | 'powerOn'>): string | undefined {
  const ids = STEPS.map((step) => step.id);
  const unknown = only?.find((id) => !ids.includes(id));
  if (unknown !== undefined) return `unknown step "${unknown}"; valid steps: ${ids.join(', ')}`;
  return (powerOff === undefined) === (powerOn === undefined)
    ? undefined
    : '--power-off and --power-on must be used together';
}

function parsed(argv: readonly string[]) {
  try {
    return parseArgs({
      args: [...argv],
      options: {
        dir: { type: 'string' },
        yes: { type: 'boolean' },
        only: { type: 'string' },
        reports: { type: 'string' },
        identity: { type: 'string' },
        ichor: { type: 'string' },
        'power-off': { type: 'string' },
        'power-on': { type: 'string' },
        help: { type: 'boolean', short: 'h' },
      },
    }).values;
  } catch (error) {
    throw new UsageError(messageOf(error));
  }
}
