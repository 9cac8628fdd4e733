import { parseCommand } from '../../support/parse-command.ts';
import { Violation } from './witness.ts';

/**
 * Matches a command that the output tells the user to run. It skips mere mentions, such as "ichor operation abort rolls
 * back", which do not follow a colon or "run".
 */
const COMMAND = /(?<=: |^ +|[Rr]un "?|with )ichor ((?:cluster|config|operation|etcd) .*)$/gm;

/** Read-only commands. Running them changes nothing, so they do not count as remedies. */
const READS =
  /^(cluster (status|clients|access|bundle-export)|operation (get|list|explain|report|join-config)|etcd backup)/;

/** The commands that `part` of an output tells the user to run, in its order. Each must parse. */
export async function commandsIn(output: string, part: string = output): Promise<string[]> {
  const sentences = part.replaceAll(/([.;]) (?=[A-Za-z])/g, '$1\n');
  // Fill in the FILE placeholder. The simulated user keeps each bundle both as a Secret and as a file.
  const file = /FILE is a copy of Secret (own-\d)/.exec(output)?.[1];
  const lines = [...sentences.matchAll(COMMAND)].map(([, text = '']) =>
    commandAtStartOf(file ? text.replace('--to FILE', `--to ../${file}.yaml`) : text),
  );
  const commands = lines.filter((line) => !READS.test(line));
  for (const line of commands) {
    await parseCommand(line.split(' ')).catch((error: Error) => {
      throw new Violation('advice-parses', error.message);
    });
  }
  return commands;
}

/** Extracts the command and its arguments from the start of `text`, and drops the rest of the sentence. */
function commandAtStartOf(text: string): string {
  const words = text.replace(/(, |"|[.;:]$).*/, '').split(' ');
  const isArgument = (word: string, index: number): boolean =>
    index < 2 ||
    /^-|[\d/]|^[A-Z_]+$/.test(word) ||
    /^(--only|-n|--cluster|--[a-z-]+-policy|--drain)$/.test(words[index - 1] ?? '');
  const end = words.findIndex((word, index) => !isArgument(word, index));
  return words.slice(0, end < 0 ? undefined : end).join(' ');
}

/** Returns the command line with the option that the refusal message suggests, if it suggests one. */
export function amended(line: string, refusal: string): string | undefined {
  const only = /use --only ([a-z,-]+[a-z])/.exec(refusal)?.[1];
  if (only !== undefined) return `${line.replace(/ --all| --only \S+/, '')} --only ${only}`;
  const trusted = refusal.includes('--keep-trusted') && refusal.match(/\b[0-9a-f]{16}\b/g);
  if (trusted) return `${line} --keep-trusted ${[...new Set(trusted)].join()}`;
  const flag = /Otherwise use (--[a-z-]+)/.exec(refusal)?.[1];
  return flag && `${line} ${flag}`;
}
