import { describe, expect, it } from 'vitest';
import { CLAUSES, inBrowser, REASONS } from '../../api/v1alpha1/index.ts';
import { readSources, withoutComments } from './sources.ts';

/** The code that builds the remedies, refusals and messages that the web UI shows. */
const SOURCES = readSources([
  'api/v1alpha1',
  'internal/controller',
  'internal/operations/admission',
  'internal/operations/recovery',
  'internal/operations/status',
  'internal/rotation',
  'internal/server',
]).filter(({ path }) => !/\.test\.ts$|\/clauses\.ts$/.test(path));

/** Plan notes, whose hints the web UI omits, and refusals of options that only the CLI has. */
const ONLY_FOR_THE_CLI = /\/(plan(-\w+)?|estimate|generator-advice|admission\/(credentials|options))\.ts$/;

const STRING = /"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|`(?:[^`\\]|\\.)*`/g;

/** A flag within a sentence, except those of Talos and Kubernetes that a message quotes. */
const FLAG = /[ (]--(?!etcd-|mode try)[a-z]/;

/** The sentences that name a flag before they have said which program takes it. */
function bareFlags(text: string): string[] {
  return text.split(/(?<=\.) |\n/).filter((sentence) => {
    const at = sentence.search(FLAG);
    return at >= 0 && !/\b(ichor|kubectl|talosctl|the CLI)\b/.test(sentence.slice(0, at));
  });
}

function stringsIn(source: string): string[] {
  const filled = withoutComments(source).replaceAll(/\$\{CLAUSES\.(\w+)\.cli\}/g, (_, name) => CLAUSES[name].cli);
  // A step's `command` is shown after `ichor`.
  return (filled.replaceAll(/\bcommand: '[^']*'/g, '').match(STRING) ?? []).map((literal) => literal.slice(1, -1));
}

describe.each([false, true])('advice in a browser (controller: %s)', (hasController) => {
  it('names no flag without its command', () => {
    const built = SOURCES.filter(({ path }) => !ONLY_FOR_THE_CLI.test(path)).flatMap(({ text }) => stringsIn(text));
    const all = [...Object.values(REASONS), ...built];

    expect(all.flatMap(bareFlags).length).toBeGreaterThan(20);
    expect(all.flatMap((text) => bareFlags(inBrowser(text, hasController)))).toEqual([]);
  });

  it.each(Object.entries(CLAUSES))('has its own words for the clause %s', (_, clause) => {
    const expected = hasController && 'controller' in clause ? clause.controller : clause.browser;

    expect(inBrowser(clause.cli, hasController)).toBe(expected);
  });
});

it('finds every clause in use', () => {
  const isUsed = (name: string): boolean => SOURCES.some(({ text }) => text.includes(`CLAUSES.${name}.cli`));

  expect(Object.keys(CLAUSES).filter((name) => !isUsed(name))).toEqual([]);
});
