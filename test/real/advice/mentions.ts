/** A talosctl or kubectl command in a text. Prose may follow it, or it may be prose: "kubectl and Helm". */
export interface Mention {
  readonly program: string;
  readonly args: readonly string[];
  /** Whether it is certainly a command: it has a flag, or starts a code span. */
  readonly isCode: boolean;
}

const START = /(?<![\w./-]|--format )(talosctl|kubectl) (?=[-a-z]|VALUE)/g;
const WORD = /^ +((?:[^\s'"`|;&<>()#\\]|(?<=[ =])'[^'\n]*'|(?<=[ =])"[^"\n]*")+)/;

/** Finds the commands in Markdown, YAML or TypeScript. An interpolated value becomes a placeholder. */
export function mentionsIn(source: string): Mention[] {
  const text = source
    .replaceAll('"$@"', '')
    .replaceAll(/\\\n/g, ' ')
    .replaceAll(/\$\{(?:[^{}`]|\{[^{}`]*\})*\}|\{\{[^{}]*\}\}/g, 'VALUE');
  return [...text.matchAll(START)].map(({ 1: program = '', index }) => {
    const args = wordsAt(text.slice(index + program.length));
    // A backtick also opens a template literal, such as the sentence "talosctl and kubectl fail".
    const startsSpan = text[index - 1] === '`' && args[0] !== 'and';
    return { program, args, isCode: startsSpan || args.some((word) => word.startsWith('-')) };
  });
}

/** The words up to the end of the clause, the string literal or the shell command. */
function wordsAt(text: string): string[] {
  const [all, word] = WORD.exec(text) ?? [];
  if (all === undefined || word === undefined) return [];
  const unquoted = word.replaceAll(/(['"])(.*?)\1/g, '$2');
  return /[^.][.,:]$/.test(word) ? [unquoted.slice(0, -1)] : [unquoted, ...wordsAt(text.slice(all.length))];
}
