import { expect, it } from 'vitest';
import { COMMANDS } from './commands/index.ts';
import { optionGroups, UNGROUPED } from './option-groups.ts';

it.each(COMMANDS.map((command) => [command.path.join(' '), command]))(
  'the help of %s lists each option exactly once',
  (name, command) => {
    const groups = optionGroups(command);

    const flags = (options) => options.map((option) => option.flags).sort();
    expect(flags(groups.flatMap(([, options]) => options))).toEqual(flags(command.options));
    if (name.startsWith('cluster rotate')) expect(groups.map(([heading]) => heading)).not.toContain(UNGROUPED);
  },
);
