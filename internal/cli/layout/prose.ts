import { commandLength, isCommand, unbrokenLine, wordsOf } from './commands.ts';

/** The narrowest column that prose is wrapped into. */
export const MIN_PROSE_COLUMNS = 28;

/** Matches the prefix that sets the hanging indent: spaces, a time of day or a padded label, and a list marker. */
const LEAD = /^ *(?:\d\d:\d\d:\d\dZ +|(?:[^ ']+ )*?[^ ']+ {2,})?(?:[-#] |\d+\. )?/;

/** Wraps one line at spaces, with a hanging indent. */
export function wrapLine(line: string, columns: number): string[] {
  if (line.length <= columns) return [line];
  const lead = LEAD.exec(line)?.[0] ?? '';
  const text = line.slice(lead.length);
  if (lead.trim() === '' && isCommand(text)) return [unbrokenLine(text, lead.length, columns)];
  // When wrapping a shell comment, start every line with `#`, so that the output can still be pasted into a shell.
  if (lead.endsWith('# ')) return fill(lead, text, lead, columns);
  if (lead.length + MIN_PROSE_COLUMNS > columns && /\S {2,}/.test(lead))
    return [...fill('', lead.trimEnd(), '  ', columns), ...fill('    ', text, '    ', columns)];
  return fill(lead, text, ' '.repeat(lead.trim() === '' ? lead.length + 2 : lead.length), columns);
}

/** Fills lines with `text`. The first starts with `lead`, and the others with `indent`. */
export function fill(lead: string, text: string, indent: string, columns: number): string[] {
  const lines: string[] = [];
  let [line, isEmpty] = [lead, true];
  function breakLine(): void {
    if (line.trim() !== indent.trim()) lines.push(line.trimEnd());
    [line, isEmpty] = [indent, true];
  }
  const units = unitsOf(text);
  for (const [index, unit] of units.entries()) {
    const closesLine = index === units.length - 1 && units[index - 1]?.endsWith(':') === true && isCommand(unit);
    const fits = line.length + (isEmpty ? 0 : 1) + unit.length <= columns;
    if (!fits || (closesLine && lines.length > 0)) breakLine();
    if (line.length + unit.length > columns) {
      lines.push(unbrokenLine(unit, indent.length, columns));
      continue;
    }
    line += isEmpty ? unit : ` ${unit}`;
    isEmpty = false;
  }
  breakLine();
  return lines;
}

/** The parts that stay on one line: commands, options with their placeholders, numbers with their units, and words. */
function unitsOf(text: string): string[] {
  const words = wordsOf(text);
  const units: string[] = [];
  for (let at = 0; at < words.length;) {
    const isPair = /^(\(?--[\w-]+ [A-Z]{3,}|\d+ (s|min|h)\b)/.test(words.slice(at, at + 2).join(' '));
    const rest = words.slice(at, at + LONGEST_COMMAND);
    // Keep the options after "with" on one line, because users copy them: "Repeat the command with --exclude-node w1".
    const addsOptions = words[at - 1] === 'with' && rest[0]?.startsWith('--') === true;
    const length = (addsOptions ? commandLength(['ichor', ...rest]) - 1 : commandLength(rest)) || (isPair ? 2 : 1);
    units.push(words.slice(at, at + length).join(' '));
    at += length;
  }
  return units;
}

/** The maximum length of a command, in words. */
const LONGEST_COMMAND = 200;
