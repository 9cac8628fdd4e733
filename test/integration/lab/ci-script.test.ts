import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { expect, it } from 'vitest';
import { openTerminal, ROOT } from '../../manual/terminal.ts';

const PAGE = 'docs/guides/first-rotation.md';

it("repeats the manual's script for CI after a kill and another user's push, and then changes nothing", async () => {
  await using terminal = await openTerminal(PAGE);
  const { home, env } = terminal;
  const [, script] = /```sh\n(set -e\n[^`]+)```/.exec(readFileSync(join(ROOT, PAGE), 'utf8'));
  const recipient = await identityToRecipient(await generateIdentity());
  const variables = `RECIPIENT=${recipient} EXPORT=${home}/vault/prod.age`;
  writeFileSync(join(home, 'rotate.sh'), `${variables}\n${script.replace('--follow', '--follow --settle 1s')}`);
  await terminal.run('ichor lab up my-lab --control-planes 1 --workers 0 --boot-seconds 0.5');
  await terminal.run('git config --global user.name ci && git config --global user.email ci@example.com');
  await terminal.run('mkdir vault && git init -q --bare origin.git && git clone -q origin.git work');
  await terminal.run(
    'cd work && git commit -q --allow-empty -m start && git push -q && git clone -q ../origin.git ../bot',
  );
  await terminal.run('cd work && ichor cluster import --dir prod --talosconfig ../my-lab/talosconfig');
  const operations = join(home, 'work/prod/operations');
  const stored = () => readdirSync(operations).filter((name) => name.endsWith('.yaml'));

  const first = spawn('sh', ['../rotate.sh'], { cwd: join(home, 'work'), env, detached: true, stdio: 'ignore' });
  const ended = once(first, 'exit');
  try {
    await expect
      .poll(() => readFileSync(join(operations, stored()[0]), 'utf8'), { timeout: 400_000 })
      .toMatch(/^ {2}stage: Issuing$/m);
  } finally {
    process.kill(-first.pid, 'SIGKILL');
    await ended;
  }
  // The other push comes after the script's first pull.
  const hook = join(home, 'work/.git/hooks/post-commit');
  const push =
    'env -i HOME="$HOME" PATH="$PATH" sh -c "cd ../bot; touch version; git add -A; git commit -qm bot; git push -q"';
  writeFileSync(hook, `#!/bin/sh\n${push}\n`, { mode: 0o755 });
  const second = await terminal.run('cd work && sh ../rotate.sh');
  const third = await terminal.run('cd work && sh ../rotate.sh');

  expect(second).toContain('All nine secrets were replaced');
  expect(third).not.toContain('were replaced');
  expect(stored()).toHaveLength(1);
  expect(readFileSync(join(home, 'vault/prod.age'), 'latin1')).toMatch(/^(age-encryption|-----BEGIN AGE)/);
  const pushed = await terminal.run('git -C origin.git ls-tree -r --name-only HEAD');
  expect(pushed).toContain(`prod/operations/${stored()[0]}`);
  expect(pushed).toMatch(/^version$/m);
  expect(pushed).not.toMatch(/secrets\.yaml|talosconfig|kubeconfig/);
}, 1_200_000);
