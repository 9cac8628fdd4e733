import { type Command as CommanderCommand, Help } from 'commander';
import type { Command, OptionSpec } from './command.ts';
import { longNameOf } from './option-groups.ts';

const WIDTH = 80;

const ROTATING = 'dry-run yes exclude-node dir namespace cluster';

/** What `-h` lists for the commands with too many options for one screen. */
const COMMON: Readonly<Record<string, string>> = {
  'cluster rotate': `all only to compromised follow ${ROTATING}`,
  'cluster rotate-ca': `all ca follow ${ROTATING}`,
  'cluster rotate-key': `all key ${ROTATING}`,
  'cluster register': 'dir talosconfig secrets endpoint context namespace yes',
  'config apply': 'dry-run yes approve-node exclude-node skip-reboots dir namespace cluster',
  'operation resume': 'skip-workload drain exclude-node waive-client dir namespace cluster',
  controller: 'kubeconfig namespace listen ui-address log-level',
};

/** What `-h` leaves out for the other commands that select a cluster. */
const RARE = ['kubeconfig', 'context', 'credentials-dir', 'identity', 'k8s-endpoint', 'node-address', 'take-over'];

/** The first commands for a new user, in order. */
const FIRST_STEPS = `First steps (ichor help COMMAND has more):
  ichor lab up DIR                                start a simulated cluster
  ichor cluster import --dir DIR                  import your cluster
  ichor cluster status --dir DIR                  show secrets, nodes and drift
  ichor cluster rotate --dir DIR --all --dry-run  show the plan; change nothing`;

/** The text of `ichor --help`, on one screen. */
export function programHelp(program: CommanderCommand): string {
  const width = Math.max(...program.commands.map((each) => each.name().length));
  return [
    'Usage: ichor [--version] [-h | --help] [command]',
    program.description(),
    '',
    'Commands:',
    ...program.commands.map((each) => `  ${each.name().padEnd(width)}  ${each.description()}`),
    '',
    `${FIRST_STEPS}\n`,
  ].join('\n');
}

/** The text of `COMMAND -h`: the options that most people need, on one screen. */
export function shortHelp(command: Command): string {
  const name = `ichor ${command.path.join(' ')}`;
  const args = [command.argument, command.secondArgument].flatMap((each) => each?.name ?? []);
  const options = commonOptions(command);
  const indent = Math.max(...options.map(({ flags }) => flags.length)) + 4;
  const rows = options.map((option) => {
    const text = new Help().boxWrap(briefly(option), WIDTH - indent).replaceAll('\n', `\n${' '.repeat(indent)}`);
    return `  ${option.flags}`.padEnd(indent) + text;
  });
  const more = options.length < command.options.length ? `all ${command.options.length} options` : 'details';
  const blocks = [
    ['Usage:', name, '[options]', ...args].join(' '),
    new Help().boxWrap(command.summary, WIDTH),
    ...(rows.length > 0 ? [['Options:', ...rows].join('\n')] : []),
    `Run ${name} --help for ${more}.`,
  ];
  return `${blocks.join('\n\n')}\n`;
}

function commonOptions({ path, options }: Command): readonly OptionSpec[] {
  const names = COMMON[path.join(' ')]?.split(' ');
  if (names !== undefined) return names.flatMap((name) => options.filter((option) => longNameOf(option) === name));
  const selectsCluster = options.some((option) => longNameOf(option) === 'cluster');
  return options.filter((option) => !selectsCluster || !RARE.includes(longNameOf(option) ?? ''));
}

/** The first clause of an option's summary, with its choices. */
function briefly({ summary, choices }: OptionSpec): string {
  const [clause = summary] = summary.split(/; | \((?:default|same as)|(?<!--[\w-]+): /);
  return choices === undefined ? clause : `${clause}: ${choices.join(', ')}`;
}
