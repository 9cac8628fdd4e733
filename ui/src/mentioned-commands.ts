// Advice is stored as sentences, which serve every interface. The pages find the commands in them, only to display them.

/** The words with which a sentence continues after a command. */
const PROSE = 'and|or|on|so|to|with|without|if|for|in|at|once|until|instead|first|again|works|shows|lists';

/** An argument, up to the punctuation that ends its clause. A parenthesis starts a remark. */
const ARGUMENT = String.raw`(?!\(|(?<!-n )(?:${PROSE})\b[\s.,;:])(?:'[^']*'|\\.|[^\s'])+?(?=[.,;:)]*(?:\s|$))`;

const COMMAND = new RegExp(String.raw`\b(?:talosctl|kubectl|ichor operation retire-node)(?: ${ARGUMENT})+`, 'g');

/** The commands that can be pasted. talosctl needs a node, and a word in capitals only stands for one. */
const USABLE = [
  /^talosctl (?:.* )?(?:-n|--nodes) (?![A-Z]+\b)/,
  /^kubectl (?:-n|annotate|delete|get|label|uncordon) /,
  /^ichor .* --node /,
];

/** A part of some advice, and the commands that its last sentence mentions. */
export interface Passage {
  readonly text: string;
  readonly commands: readonly string[];
}

/** A colon, and the commands that follow it on lines of their own. */
const LISTED = /(?<=:)(?:\nkubectl .*)+/;

/** Splits advice after each sentence that has a command, so that a command stays with its condition. */
export function passagesOf(advice: string): Passage[] {
  const list = LISTED.exec(advice);
  if (list === null) return sentencesOf(advice);
  const before = sentencesOf(advice.slice(0, list.index));
  const { text = '', commands = [] } = before.pop() ?? {};
  return [
    ...before,
    { text, commands: [...commands, ...list[0].trim().split('\n')] },
    ...passagesOf(advice.slice(list.index + list[0].length)),
  ];
}

function sentencesOf(advice: string): Passage[] {
  const found = [...advice.matchAll(COMMAND)].filter(([line]) => USABLE.some((each) => each.test(line)));
  const endOf = ({ 0: line, index }: RegExpExecArray): number =>
    index + line.length + advice.slice(index + line.length).search(/(?<=\.)\s|\n|$/);
  const passages: Passage[] = [];
  let start = 0;
  for (const [end, matches] of Map.groupBy(found, endOf)) {
    passages.push({ text: advice.slice(start, end).trim(), commands: [...new Set(matches.map(([line]) => line))] });
    start = end;
  }
  const rest = advice.slice(start).trim();
  return rest === '' ? passages : [...passages, { text: rest, commands: [] }];
}
