import { describe, expect, it } from 'vitest';
import { COMMANDS, NOUNS } from '../../internal/cli/commands/index.ts';
import { parseCommand } from '../support/parse-command.ts';
import { readSources, withoutComments } from './sources.ts';

/** Matches where a message starts to name a command: at `ichor `, or at the string that it passes to `commandFor`. */
const MENTION = /(?<![\w./-])ichor (?=[a-z])|[cC]ommandFor\([^'`()]*['`]/g;
const VALUE = 'VALUE';

/**
 * Splits the text after `ichor ` into words, up to the end of the sentence or string literal. An interpolated value
 * becomes a placeholder.
 */
function wordsAt(text) {
  const [line] = text
    .replaceAll(/\$\{selection\}/g, ` --dir ${VALUE}`)
    .replaceAll(/(?<=[a-z]{3})\$\{[^{}]*\}/g, '')
    .replaceAll(/\$\{[^{}]*\}|\{[\w.]+\}/g, VALUE)
    .split(/['"`\n;()<|\\]|\$\{|[.,:](?:\s|$|['"`\\])| {2}/);
  return line.trim().split(' ');
}

/** The command line at the start of these words, without the prose that follows. `undefined` if they are all prose. */
function commandLineOf(words) {
  const isNamed = ({ path, alias }) =>
    path.every((word, index) => words[index] === word || (index === path.length - 1 && words[index] === alias));
  const command = COMMANDS.find(isNamed);
  if (command === undefined) {
    const noun = NOUNS.findLast((each) => `${words.join(' ')} `.startsWith(`${each.noun} `));
    const length = (noun?.noun.split(' ').length ?? 0) + 1;
    return noun && /^[a-z]/.test(words[length - 1] ?? '') ? words.slice(0, length) : undefined;
  }
  const positionals = [command.argument, command.secondArgument].filter(Boolean);
  const [given, flags] = [[], []];
  const rest = words.slice(command.path.length);
  while (rest.length > 0) {
    const word = rest.shift();
    if (word.startsWith('-')) flags.push(word, ...optionValue(command, word, rest));
    else if (given.length < positionals.length && (/^[A-Z]/.test(word) || rest[0]?.startsWith('-'))) given.push(word);
    else break;
  }
  // A message may name a command without its required arguments, so fill those in with placeholders.
  const required = positionals.filter(({ name }, index) => name.startsWith('<') || index < given.length);
  const values = required.map(({ choices }, index) => choices?.[0] ?? given[index] ?? VALUE);
  return [...words.slice(0, command.path.length), ...values, ...flags];
}

function optionValue({ options }, flag, rest) {
  const option = options.find(({ flags }) => flags.split(/[ ,]+/).includes(flag));
  if (!option?.flags.includes('<')) return [];
  const value = rest.shift();
  const isProse = value === undefined || /^[A-Z]/.test(value) || ['with', 'and', 'or', 'to'].includes(value);
  return [isProse ? (option.choices?.[0] ?? VALUE) : value];
}

async function errorsIn(text) {
  const lines = [...text.matchAll(MENTION)].map((match) =>
    commandLineOf(wordsAt(text.slice(match.index + match[0].length).slice(0, 300))),
  );
  const unique = [...new Map(lines.filter(Boolean).map((line) => [line.join(' '), line])).values()];
  const results = await Promise.allSettled(unique.map(parseCommand));
  return { count: unique.length, errors: results.flatMap(({ reason }) => reason?.message ?? []) };
}

describe('the commands in messages, help texts and the UI', () => {
  it('are all accepted by the parser', async () => {
    const sources = readSources(['api', 'internal', 'pkg', 'ui/src']).filter(({ path }) => !/\.test\.tsx?$/.test(path));

    const { count, errors } = await errorsIn(sources.map(({ text }) => withoutComments(text)).join('\n'));

    expect(errors).toEqual([]);
    expect(count).toBeGreaterThan(50);
  });

  it.each([
    ["'Run ichor operation resume --no-such-flag.'", 'unknown option'],
    ["'Run ichor operation retire, then wait.'", 'unknown command'],
    ["'Run ichor operation resume --drain sometimes.'", 'is invalid'],
    ["commandFor(invocation, cluster, 'cluster status --approve')", 'unknown option'],
  ])('fail the check if they are invalid, for example %s', async (text, error) => {
    expect((await errorsIn(text)).errors).toEqual([expect.stringContaining(error)]);
  });
});
