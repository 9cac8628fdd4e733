// The public API of this package.
export { excludeFromGit, gitPattern, gitTopOf, stopExcludingFromGit, trackedByGit, visibleToGit } from './git.ts';
export { makeFolder } from './make-folder.ts';
export { readLimited, readProblem, TooLargeError } from './read-limited.ts';
export { shellQuote } from './shell-quote.ts';
