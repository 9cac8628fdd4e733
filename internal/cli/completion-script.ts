import type { ArgumentSpec, Command, OptionSpec } from './command.ts';

/** A shell for which Ichor can generate completions. */
export type Shell = 'bash' | 'zsh' | 'fish';

/** Generates a script that completes commands, options and option values, from the command definitions. */
export function completionScript(shell: Shell, table: readonly Command[]): string {
  const commands = table.flatMap((command) =>
    command.alias === undefined ? [command] : [command, { ...command, path: command.path.with(-1, command.alias) }],
  );
  switch (shell) {
    case 'bash':
      return bashScript(commands);
    case 'zsh':
      // zsh can run bash completions, so there is only one script to maintain.
      return `autoload -U +X bashcompinit && bashcompinit\n${bashScript(commands)}`;
    case 'fish':
      return fishScript(commands);
  }
}

/** The names of an option, such as `-o` and `--output` for `-o, --output <format>`. */
function namesOf({ flags }: OptionSpec): string[] {
  return flags.split(/[ ,]+/).filter((part) => part.startsWith('-'));
}

/** The possible values of an argument, if they are known in advance. */
function wordsOf(argument: ArgumentSpec | undefined): readonly string[] {
  return argument?.choices ?? argument?.words ?? [];
}

function takesValue({ flags }: OptionSpec): boolean {
  return flags.includes('<');
}

function bashScript(commands: readonly Command[]): string {
  const first = [...new Set(commands.map(({ path }) => path[0])), 'help'].join(' ');
  // List the parent commands longest first, because bash uses the first `case` pattern that matches.
  const groups = [...new Set(commands.flatMap(({ path }) => groupsOf(path)))].sort((a, b) => b.length - a.length);
  const verbs = groups.map((group) => `    "${group} "*) words="${verbsOf(commands, group).join(' ')}" ;;`);
  const options = commands.map(({ path, options: specs, argument }) => {
    const words = [...specs.flatMap(namesOf), '--help', ...wordsOf(argument)].join(' ');
    const folders = argument?.completes === undefined ? '' : ' _ichor_files -d;';
    return `    "${path.join(' ')} "*) words="${words}";${folders} ;;`;
  });
  return `_ichor_files() {
  local IFS=$'\\n'
  compopt -o filenames 2>/dev/null
  COMPREPLY+=($(compgen "$1" -- "$current"))
}
_ichor_list() {
  local before=""
  case "$current" in *,*) before="\${current%,*}," ;; esac
  compopt -o nospace 2>/dev/null
  COMPREPLY=($(compgen -P "$before" -W "$1" -- "\${current##*,}"))
}
_ichor() {
  local current="\${COMP_WORDS[COMP_CWORD]}" previous="\${COMP_WORDS[COMP_CWORD-1]}" words=""
  COMPREPLY=()
  # bash splits --option=value into three words.
  if [ "$current" = = ]; then current=""; elif [ "$previous" = = ]; then previous="\${COMP_WORDS[COMP_CWORD-2]}"; fi
  case "\${COMP_WORDS[*]:1} $previous" in
${valueCases(commands).join('\n')}
  esac
  if [ "$COMP_CWORD" -eq 1 ]; then
    words="${first}"
  else
    case "\${COMP_WORDS[*]:1}" in
${options.join('\n')}
${verbs.join('\n')}
    esac
  fi
  COMPREPLY+=($(compgen -W "$words" -- "$current"))
}
complete -F _ichor ichor
`;
}

/** One case for each option of each command, because commands share option names but not their values. */
function valueCases(commands: readonly Command[]): string[] {
  return commands.flatMap(({ path, options }) =>
    options.filter(takesValue).map((spec) => {
      const patterns = namesOf(spec).map((name) => `"${path.join(' ')} "*" ${name}"`);
      return `    ${patterns.join('|')}) ${bashValue(spec)}return ;;`;
    }),
  );
}

function bashValue({ choices, listOf, completes }: OptionSpec): string {
  if (choices !== undefined) return `COMPREPLY=($(compgen -W "${choices.join(' ')}" -- "$current")); `;
  if (listOf !== undefined) return `_ichor_list "${listOf.join(' ')}"; `;
  return completes === undefined ? '' : `_ichor_files ${completes === 'file' ? '-f' : '-d'}; `;
}

function fishScript(commands: readonly Command[]): string {
  const lines = ['complete -c ichor -f'];
  const nouns = new Set<string>();
  for (const { path, summary, options, argument } of commands) {
    const [first = '', second] = path;
    if (second === undefined) {
      lines.push(`complete -c ichor -n __fish_use_subcommand -a ${first} -d ${quote(summary)}`);
    } else {
      if (!nouns.has(first)) lines.push(`complete -c ichor -n __fish_use_subcommand -a ${first}`);
      nouns.add(first);
      for (const [index, group] of groupsOf(path).entries()) {
        const isOpen = `__fish_seen_subcommand_from ${path[index]}; and not __fish_seen_subcommand_from ${verbsOf(commands, group).join(' ')}`;
        const description = index === path.length - 2 ? ` -d ${quote(summary)}` : '';
        lines.push(`complete -c ichor -n ${quote(isOpen)} -a ${path[index + 1]}${description}`);
      }
    }
    const isHere = path.map((word) => `__fish_seen_subcommand_from ${word}`).join('; and ');
    const words = wordsOf(argument);
    if (words.length > 0) lines.push(`complete -c ichor -n ${quote(isHere)} -a ${quote(words.join(' '))}`);
    if (argument?.completes !== undefined)
      lines.push(`complete -c ichor -n ${quote(isHere)} -a '(__fish_complete_directories)'`);
    lines.push(...options.map((spec) => `complete -c ichor -n ${quote(isHere)} ${fishOption(spec)}`));
  }
  return `${[...new Set(lines)].join('\n')}\n`;
}

/** The parent commands of a command, such as `etcd` and `etcd backup` for `etcd backup now`. */
function groupsOf(path: readonly string[]): string[] {
  return path.slice(1).map((_, index) => path.slice(0, index + 1).join(' '));
}

function verbsOf(commands: readonly Command[], group: string): string[] {
  const below = commands.filter(({ path }) => groupsOf(path).includes(group));
  return [...new Set(below.map(({ path }) => path[group.split(' ').length] ?? ''))];
}

function fishOption(spec: OptionSpec): string {
  const names = namesOf(spec).map((name) => (name.startsWith('--') ? `-l ${name.slice(2)}` : `-s ${name.slice(1)}`));
  return [...names, ...(takesValue(spec) ? [fishValue(spec)] : []), '-d', quote(spec.summary)].join(' ');
}

function fishValue({ choices, listOf, completes }: OptionSpec): string {
  if (choices !== undefined) return `-x -a ${quote(choices.join(' '))}`;
  if (listOf !== undefined) return `-x -a ${quote(`(__fish_append , ${listOf.join(' ')})`)}`;
  return completes === undefined ? '-x' : '-r -F';
}

function quote(text: string): string {
  return `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`;
}
