const COMMIT = 'git add -A; git commit -q --allow-empty -m change';
const START = 'git commit -q --allow-empty -m start';
const IMPORT = 'ichor cluster import --talosconfig "$LAB/talosconfig" --dir';
const EXPORT = 'ichor cluster bundle-export --dir "$DIR"';
const ROTATE = 'ichor cluster rotate --dir "$DIR" --only talos-token --yes --settle 1s';
const RESPOND = `${ROTATE} --compromised`;
const refused = (line: string) => `${line} 2>"$SAVED/refusal" || test $? = 4`;
/** Git refuses to work in another user's checkout, as a container's is. */
const withFailingGit = (line: string) => `(export GIT_TEST_ASSUME_DIFFERENT_OWNER=1; ${line})`;
const withoutGit = (line: string) =>
  `mkdir -p "$SAVED/bin"; ln -sf "$(command -v sops)" "$SAVED/bin"; (export PATH="$SAVED/bin"; ${line})`;
const MERGE = 'KUBECONFIG=.kube/config TALOSCONFIG=.talos/config ichor cluster credentials --dir "$DIR" --merge';
const OVERWRITE = `${EXPORT} --to saved.yaml --force`;
const onBranch = (line: string) => `git checkout -qB topic; ${line}; ${COMMIT}; git checkout -q main`;
const RENAME = 'mv "$DIR" "$DIR-2"';

/** What an owner can do, as shell lines. `$SAVED` holds cluster directories that were created outside git. */
export const STEPS = {
  imported: 'cp -a "$SAVED/imported" prod',
  rotated: 'cp -a "$SAVED/rotated" prod',
  'imported by 0.11.0': 'cp -a "$SAVED/0415cc5f" prod',
  'imported by 0.12.0': 'cp -a "$SAVED/9b27621d" prod',
  'own rules': 'mkdir prod; echo "*.swp" >prod/.gitignore',
  import: `${IMPORT} prod`,
  'import at the top': `${IMPORT} .`,
  open: 'ichor operation list --dir "$DIR"',
  'get credentials': 'ichor cluster credentials --dir "$DIR"; test -s "$DIR/kubeconfig"',
  'back up': 'ichor etcd backup now --dir "$DIR"',
  export: EXPORT,
  'export by name': `${EXPORT} --to "$DIR/saved-$$.yaml"`,
  'export encrypted': `${EXPORT} --recipient "$TO"`,
  merge: `mkdir .kube .talos; cp "$LAB/kubeconfig" .kube/config
    echo 'contexts: {}' >.talos/config
    ${MERGE}
    ls .kube/config.backup-* .talos/config.backup-*`,
  'commit empty configs': `mkdir .kube .talos; echo 'clusters: []' >.kube/config; echo 'contexts: {}' >.talos/config
    ${COMMIT}`,
  'try a merge': refused(MERGE),
  'try a merge while git fails': withFailingGit(refused(MERGE)),
  'commit an empty file': `touch saved.yaml; ${COMMIT}`,
  'try to export to it while git fails': withFailingGit(refused(OVERWRITE)),
  encrypt: 'sops encrypt -i --age "$TO" "$DIR/secrets.yaml"',
  'encrypt only the CA keys': `sops encrypt -i --age "$TO" --encrypted-regex '^key$' "$DIR/secrets.yaml"`,
  'save with spaces and CRLF': `sed -i 's/$/ \\r/' "$DIR/.gitignore"`,
  'add a rule': 'echo worker.yaml >>"$DIR/.gitignore"',
  'leak the bundle': `git add -f "$DIR/secrets.yaml"; git commit -qm leak
    git tag leaked "$(git hash-object "$DIR/secrets.yaml")"`,
  'try a leak response': `${RESPOND} || test $? = 4`,
  'try a rotation': refused(ROTATE),
  'try a rotation while git fails': withFailingGit(refused(ROTATE)),
  'try a rotation without git': withoutGit(refused(ROTATE)),
  'try a rotation without the repository': `mv .git "$SAVED/away"; echo 'gitdir: /nonexistent' >.git
    ${refused(ROTATE)}; rm .git; mv "$SAVED/away" .git`,
  'try a leak response while git fails': withFailingGit(refused(RESPOND)),
  'try a leak response without git': withoutGit(refused(RESPOND)),
  rotate: ROTATE,
  'rotate without git': withoutGit(ROTATE),
  'untrack the bundle': 'git rm -q --cached "$DIR/secrets.yaml"; git commit -qm untrack',
  'respond to the leak': RESPOND,
  'keep a branch that tracks it': 'git branch -f old',
  'check out that branch': 'git checkout -q old',
  'try a restore': refused('ichor cluster credentials --dir "$DIR"'),
  'follow the refusal': `eval "$(sed -n 's/.*Run: git/git/p' "$SAVED/refusal")"; git commit -qm untrack`,
  'filter without encrypting': `echo 'secrets.yaml filter=crypt' >.gitattributes; git config filter.crypt.clean cat`,
  'break the filter': 'git config filter.crypt.clean false',
  'rebase the removal': 'git rebase -q --force-rebase HEAD~; test ! -e "$DIR/secrets.yaml"',
  'restore the missing bundle': 'ichor cluster credentials --dir prod',
  'commit the rules': `git add -f "$DIR/.gitignore"; ${COMMIT}`,

  init: `git init -qb main; ${START}`,
  'init inside': `cd "$DIR"; git init -qb main; ${START}`,
  'init beside': `git init -qb main repo; cd repo; ${START}`,
  'init dotfiles': `git init -qb main --bare .dotfiles; echo /.dotfiles >.dotfiles/info/exclude
    git --git-dir=.dotfiles --work-tree=. commit -q --allow-empty -m start`,
  'link a work tree': 'git checkout -qb other; git worktree add -q ../linked main',
  'move in': 'mv "$DIR" .',
  'leave git': 'rm -rf .git',

  commit: COMMIT,
  clean: 'git clean -qfd; git clean -qfd',
  stash: 'git stash -qu',
  reset: 'git add -A; git reset -q --hard',
  'go back to the start': `${COMMIT}; git reset -q --hard "$(git rev-list --max-parents=0 HEAD)"`,
  'commit on a branch': onBranch('true'),
  rename: RENAME,
  'rename on a branch': `${COMMIT}; ${onBranch(RENAME)}`,
};

export type Step = keyof typeof STEPS;

const IN_PLACE: Step[] = ['commit', 'clean', 'stash', 'reset', 'go back to the start', 'commit on a branch'];
const ANY: Step[] = [...IN_PLACE, 'rename', 'rename on a branch'];

const LEAKED: Step[] = ['init', 'import', 'leak the bundle'];
const RESPONDED: Step[] = [...LEAKED, 'keep a branch that tracks it', 'untrack the bundle', 'respond to the leak'];

/** Starting points, each with the git commands that may follow it. */
export const STARTS: (readonly [start: Step[], commands: Step[]])[] = [
  [['init', 'import'], ANY],
  [['init beside', 'import at the top'], ANY],
  [['init beside', 'link a work tree', 'import'], ANY],
  [['init dotfiles', 'import'], ANY],
  [['imported', 'init'], ANY],
  [['imported', 'init inside'], ANY],
  [['imported', 'init inside', 'open'], ANY],
  [['imported', 'init inside', 'open', 'leave git', 'open', 'init'], ANY],
  [['imported', 'init beside', 'move in'], ANY],
  [['imported', 'back up', 'init'], ANY],
  [['rotated', 'export', 'export by name', 'init'], ANY],
  [['rotated', 'init beside', 'export'], IN_PLACE],
  [
    ['imported', 'merge', 'init'],
    ['commit', 'stash'],
  ],
  [
    ['imported', 'init dotfiles', 'merge'],
    ['commit', 'stash'],
  ],
  [['imported by 0.11.0', 'open', 'init'], ANY],
  [['imported by 0.11.0', 'init inside', 'open'], ANY],
  [['imported by 0.12.0', 'open', 'init'], ANY],
  [['imported by 0.12.0', 'save with spaces and CRLF', 'init', 'open'], ANY],
  [['imported by 0.12.0', 'init inside', 'commit', 'open'], ANY],
  // Git can remove a committed .gitignore, and the rules in .git/info/exclude do not follow a rename.
  [['imported by 0.12.0', 'init', 'commit', 'open'], IN_PLACE],
  [['rotated', 'export by name', 'init', 'add a rule', 'commit the rules', 'open'], IN_PLACE],
  // Git can remove the owner's .gitignore, so only a commit is safe until Ichor has run in the work tree.
  [['own rules', 'import', 'get credentials', 'init'], ['commit']],
  [['own rules', 'import', 'init inside'], ['commit']],
  [['own rules', 'import', 'init', 'open'], IN_PLACE],
  // Git treats an encrypted file like any other of the owner's, so only a commit is safe.
  [['init', 'import', 'encrypt', 'open'], ['commit']],
  [['imported', 'init inside', 'encrypt', 'open'], ['commit']],
  [['imported by 0.12.0', 'init', 'encrypt', 'open'], ['commit']],
  [['imported by 0.12.0', 'init inside', 'commit', 'encrypt', 'open'], ['commit']],
  [['own rules', 'import', 'encrypt', 'open', 'init'], ['commit']],
  [['own rules', 'import', 'save with spaces and CRLF', 'init', 'encrypt', 'open'], ['commit']],
  [['own rules', 'import', 'init', 'commit', 'encrypt', 'open'], ['commit']],
  [['rotated', 'init', 'export encrypted'], ['commit']],
  [['rotated', 'init beside', 'export', 'export encrypted'], ['commit']],
  [['init', 'import', 'commit empty configs', 'try a merge'], ['commit']],
  [['init', 'import', 'commit empty configs', 'try a merge while git fails'], ['commit']],
  [['init', 'import', 'commit an empty file', 'try to export to it while git fails'], ['commit']],
  // These come last, because a rotation outdates the saved directories.
  [[...LEAKED, 'try a rotation'], ['commit']],
  [[...LEAKED, 'try a rotation', 'follow the refusal', 'rotate'], IN_PLACE],
  [[...LEAKED, 'try a rotation while git fails'], ['commit']],
  [[...LEAKED, 'try a rotation without git'], ['commit']],
  [[...LEAKED, 'try a rotation without the repository'], ['commit']],
  [['init', 'import', 'encrypt only the CA keys', 'leak the bundle', 'try a rotation'], ['commit']],
  [['init', 'import', 'encrypt', 'rotate without git'], ['commit']],
  [[...LEAKED, 'try a leak response while git fails'], ['commit']],
  [[...LEAKED, 'try a leak response without git'], ['commit']],
  [['init', 'import', 'leak the bundle', 'try a leak response'], ['commit']],
  [['init', 'import', 'leak the bundle', 'untrack the bundle', 'respond to the leak'], IN_PLACE],
  [['init', 'import', 'encrypt only the CA keys', 'leak the bundle', 'try a leak response'], ['commit']],
  [[...LEAKED, 'filter without encrypting', 'try a leak response'], ['commit']],
  [[...LEAKED, 'filter without encrypting', 'break the filter', 'try a leak response'], ['commit']],
  [[...RESPONDED, 'check out that branch', 'try a restore'], ['commit']],
  [[...RESPONDED, 'check out that branch', 'try a restore', 'follow the refusal', 'get credentials'], IN_PLACE],
  [[...RESPONDED, 'export', 'rebase the removal', 'restore the missing bundle'], IN_PLACE],
];
