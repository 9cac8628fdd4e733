// The public API of this package.
export {
  gitCanReplace,
  gitPattern,
  gitTopOf,
  isFilteredByGit,
  isIgnoredByGit,
  trackedBelow,
  trackedByGit,
  visibleToGit,
} from './git.ts';
export {
  endTemporaryExclusion,
  excludeFromGit,
  excludeInOwnersFile,
  excludeInWorkTree,
  excludeTemporarily,
  excludeWhereverMoved,
  hasOwnersIgnoreRules,
  hasOwnIgnoreRules,
  isInOwnersFile,
  ownIgnorePatterns,
  removeOwnIgnoreFile,
  settleOwnIgnoreFile,
  settleOwnIgnoreFile as revealOwnIgnoreFile,
  stopExcludingFromGit,
} from './git-ignore.ts';
export { homeDirectory } from './home-directory.ts';
export { makeFolder } from './make-folder.ts';
export { readLimited, readProblem, TooLargeError } from './read-limited.ts';
export { shellQuote } from './shell-quote.ts';
