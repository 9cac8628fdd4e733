/** A fenced block after `<!-- output: NAME -->`, which the generator fills. */
const BLOCK = /(<!-- output: ([\w-]+) -->\n```text\n)([\s\S]*?)(```\n)/g;

const WIDTH = 110;

/** Output by the name of its block. */
export type Outputs = Readonly<Record<string, string>>;

export function blockNames(page: string): string[] {
  return [...page.matchAll(BLOCK)].map(([, , name]) => name ?? '');
}

/** The page with these outputs. A block stays as it is if it differs only in what changes from run to run. */
export function withOutputs(page: string, outputs: Outputs): string {
  return page.replaceAll(BLOCK, (block, start: string, name: string, current: string, end: string) => {
    const output = outputs[name];
    if (output === undefined || masked(output) === masked(current)) return block;
    return `${start}${output.split('\n').flatMap(wrapped).join('\n')}\n${end}`;
  });
}

/** Hides fingerprints, times, counts and layout. */
function masked(text: string): string {
  return text
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/\b(?=[\da-f-]*\d)[\da-f][\da-f-]{7,}\b/g, '0')
    .replaceAll(/\b\d+ ?(?:h|min|m|s)(?: ?\d+ ?(?:min|m|s))*\b/g, '0')
    .replaceAll(/\d+/g, '0')
    .trim();
}

/** Wraps a sentence under its first word. A row of a table stays whole. */
function wrapped(line: string): string[] {
  const indent = /^(?: *|\w+(?: \w+)* {2,})(?:- |\d\. )?(?=\S)(?!.* {2})/.exec(line)?.[0].length;
  const end = line.lastIndexOf(' ', WIDTH);
  if (line.length <= WIDTH || indent === undefined || end <= indent) return [line];
  return [line.slice(0, end), ...wrapped(' '.repeat(indent) + line.slice(end + 1))];
}

/** The lines from the first that matches `from`, up to the next that matches `until` or to the end. */
export type Part = readonly [from: RegExp, until?: RegExp];

/** These parts of the output, with `...` for the rest. Throws if a part is missing. */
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
  return [...kept, ...(position < lines.length ? ['...'] : [])].join('\n');
}
