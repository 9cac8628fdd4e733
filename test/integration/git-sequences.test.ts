import { gitSequences } from '../real/files/git-sequences/suite.ts';

// Every pair of commands, and each command twice with an Ichor command in between.
gitSequences((commands) =>
  commands.flatMap((first) => [...commands.map((second) => [first, second]), [first, 'open', first]]),
);
