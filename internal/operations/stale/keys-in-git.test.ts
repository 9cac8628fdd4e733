import { join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { folderOf } from '../../../test/support/folder.ts';
import { output } from '../../../test/support/run.ts';
import { keysInGit } from './keys-in-git.ts';

const KEY = 'plain-key-0123456789';
const SHELL = `git() { command git -c user.name=t -c user.email=t@example.com -c protocol.file.allow=always "$@"; }
  commit() { git add -A; git commit -qm a --allow-empty; }
  key() { for name; do mkdir -p "$(dirname "$name")"; echo ${KEY} >"$name"; done; }
  filter() { echo "a filter=$1" >.gitattributes; git config "filter.$1.clean" "$2"; }
  mkdir -p top/prod; cd top`;

async function search(script: string, { folder = 'top/prod', files = [], limits = undefined } = {}) {
  await using root = await folderOf({});
  await output('sh', ['-ec', `${SHELL}; ${script}`], { cwd: root.path });
  const places = { folders: [join(root.path, folder)], files: files.map((name) => join(root.path, name)) };
  const { tracked, unignored, incomplete } = await keysInGit(places, (text) => text.includes(KEY), limits);
  const nameOf = (path: string) => relative(join(root.path, 'top'), path) || '.';
  return [
    ...tracked.map(({ path, gitError }) => `${gitError ? 'unknown' : 'tracked'} ${nameOf(path)}`),
    ...unignored.map(({ path }) => `unignored ${nameOf(path)}`),
    ...incomplete.map((path) => `incomplete ${nameOf(path)}`),
  ];
}

it.each([
  ['a file outside git', 'key prod/a', []],
  ['a tracked file in any folder', 'git init; key "x y/a"; commit', ['tracked x y/a']],
  ['a file that git would add', 'git init; key a', ['unignored a']],
  ['an ignored file', 'git init; key a; echo a >.gitignore', []],
  ['a link to an ignored file', 'git init; key a; echo a >.gitignore; ln -s a b; commit; ln -s a c', []],
  ['a key that the next commit would add', 'git init; touch a; commit; key a', ['tracked a']],
  ['a key that only the index has', 'git init; key a; commit; echo redacted >a', ['tracked a']],
  ['a key whose folder is gone', 'git init; key x/a; commit; rm -r x', ['tracked x/a']],
  ['a key outside a sparse checkout', 'git init; key x/a; commit; git sparse-checkout set prod', ['tracked x/a']],
  ['a file that a filter encrypts', 'git init; filter crypt sha256sum; key a; commit', []],
  ['a new file that a filter would encrypt', 'git init; filter crypt sha256sum; key a', []],
  ['a file that was committed before its filter', 'git init; key a; commit; filter crypt sha256sum', ['tracked a']],
  ['a filter that only folds', "git init; filter crypt 'fold -w 5'; key a; commit", ['tracked a']],
  ['a file in LFS', "git init; filter lfs 'echo version https://git-lfs'; key a; commit", ['tracked a']],
  ['a large text', 'git init; seq 400000 >a; echo plain-key-0123456789 >>a', ['unignored a']],
  ['a large binary file', 'git init; truncate -s 40M a', []],
  ['a text that is too large', 'git init; seq 9000 >a; truncate -s 40M a', ['incomplete .']],
  ['a repository inside the work tree', 'git init; git init x; cd x; key a; commit', ['tracked x/a']],
  ['a git that fails', 'git init; key a; commit; echo damaged >.git/index', ['unknown a']],
  [
    'a linked work tree',
    'cd ..; rm -r top; git init main; cd main; key prod/a; commit; git worktree add ../top; key b ../top/c',
    ['tracked prod/a', 'unignored c'],
  ],
])('searches %s', async (_, script, found) => {
  expect(await search(script)).toEqual(found);
});

it.each(['top/prod', 'top/module'])('searches a submodule and its superproject from %s', async (folder) => {
  const script =
    'git init ../origin; (cd ../origin; key a; commit); git init; git submodule add ../origin module; key b; commit';

  expect((await search(script, { folder })).sort()).toEqual(['tracked b', 'tracked module/a']);
});

it('searches only the named files of another work tree, and names a file once', async () => {
  const script = 'git init; key a; commit; git init ../other; cd ../other; key b c; commit; ln -s other/b ../link';

  expect(await search(script, { files: ['top/a', 'link', 'missing/a'] })).toEqual(['tracked a', 'tracked ../other/b']);
});

it('searches the nearest files first, and says that it left others out', async () => {
  const limits = { files: 1, bytes: 100 };

  expect(await search('git init; key a prod/z', { limits })).toEqual(['unignored prod/z', 'incomplete .']);
});
