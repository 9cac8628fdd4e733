import { wrap } from '../../internal/cli/layout/wrap.ts';

/** A fenced block after `<!-- output: NAME -->`, which the generator fills. */
const BLOCK = /(<!-- output: ([\w-]+) -->\n```text\n)([\s\S]*?)(```\n)/g;

const COLUMNS = 80;

/** Command output, by the name of the documentation code block that shows it. */
export type Outputs = Readonly<Record<string, string>>;

export function blockNames(page: string): string[] {
  return [...page.matchAll(BLOCK)].map(([, , name]) => name ?? '');
}

/**
 * Fills a documentation page's code blocks with these command outputs. A block is kept if it differs only in values
 * that change on every run.
 */
export function withOutputs(page: string, outputs: Outputs): string {
  return page.replaceAll(BLOCK, (block, start: string, name: string, current: string, end: string) => {
    const output = outputs[name];
    if (output === undefined) return block;
    if (masked(output) === masked(current) && (isWrapped(current) || !isWrapped(output))) return block;
    return `${start}${output}\n${end}`;
  });
}

function isWrapped(text: string): boolean {
  return onTerminal(text) === text;
}

/** Masks fingerprints, times, counts and spacing, so that the output of two runs can be compared. */
export function masked(text: string): string {
  return text
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/\b(?=[\da-f-]*\d)[\da-f][\da-f-]{7,}\b/g, '0')
    .replaceAll(/\b\d+ ?(?:h|min|m|s)(?: ?\d+ ?(?:min|m|s))*\b/g, '0')
    .replaceAll(/\d+/g, '0')
    .trim();
}

/** Text as Ichor wraps it on a terminal of 80 columns. A command that is wider stays one line, without its padding. */
export function onTerminal(text: string): string {
  const unpadded = (line: string): string => (line.length > COLUMNS ? line.replaceAll(/(?<=\S) +/g, ' ') : line);
  return wrap(text, COLUMNS).split('\n').map(unpadded).join('\n');
}

/** The lines from the first that matches `from`, up to the next that matches `until` or to the end. */
export type Part = readonly [from: RegExp, until?: RegExp];

/** These parts of Ichor's output as a terminal shows them, with `...` for the rest. Throws if a part is missing. */
export function excerpt(output: string, ...parts: readonly Part[]): string {
  const lines = output.trimEnd().split('\n');
  const kept: string[] = [];
  let position = 0;
  for (const [from, until] of parts) {
    const start = lines.findIndex((line, index) => index >= position && from.test(line));
    if (start < 0) throw new Error(`no line matches ${from} in:\n${output}`);
    const end = lines.findIndex((line, index) => index > start && until?.test(line));
    if (lines.slice(position, start).some((line) => line !== '')) kept.push('...');
    else if (start > position) kept.push('');
    position = end < 0 ? lines.length : end;
    kept.push(...lines.slice(start, position));
  }
  return onTerminal([...kept, ...(position < lines.length ? ['...'] : [])].join('\n'));
}
