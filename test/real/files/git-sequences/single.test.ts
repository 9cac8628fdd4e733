import { gitSequences } from './suite.ts';

gitSequences((commands) => commands.map((command) => [command]));
