// The public API of this package.
export {
  gitCanReplace,
  gitPattern,
  gitTopOf,
  hasGitAbove,
  hasIgnoreRule,
  isIgnoredByGit,
  stageableByGit,
  trackedBelow,
  trackingOf,
  visibleToGit,
} from './git.ts';
export { blobsInGit, committedInGit, isLfsPointer, storedByGit } from './git-content.ts';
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
  lastAddedPattern,
  ownIgnorePatterns,
  removeOwnIgnoreFile,
  settleOwnIgnoreFile,
  settleOwnIgnoreFile as revealOwnIgnoreFile,
  stopExcludingFromGit,
} from './git-ignore.ts';
export { type GitListing, type ListedFile, listedByGit, superprojectOf } from './git-listing.ts';
export { homeDirectory } from './home-directory.ts';
export { makeFolder } from './make-folder.ts';
export { readLimited, readProblem, TooLargeError } from './read-limited.ts';
export { shellQuote } from './shell-quote.ts';
