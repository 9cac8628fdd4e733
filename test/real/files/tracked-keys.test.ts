import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { CHECK, exited, failedChecksOf } from '../../simulation/sample/cli-cluster.ts';
import { anOwnersDirectory } from '../../simulation/sample/owners-directory.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';
import { aSopsUser } from '../../support/sops.ts';

const owner = await aSopsUser();
const RESPONSE = 'cluster rotate --only talos-token --compromised --settle 1s';
const NEW_TOKEN = 'abcdef.0123456789abcdef';

/** A simulated cluster whose directory is a repository, with a bundle to rotate to in `next.yaml`. */
async function aRepository(tracked: string, before = 'true') {
  const cluster = await anOwnersDirectory({ openStore: openEmbeddedStore, env: owner.env });
  const sh = (line: string) => output('sh', ['-ec', line], { cwd: cluster.path, env: owner.env });
  const bundle = readFileSync(cluster.at('secrets.yaml'), 'utf8');
  writeFileSync(cluster.at('next.yaml'), bundle.replace(/ token: .*/, ` token: ${NEW_TOKEN}`));
  const track = (names: string) =>
    sh(`git add -f ${names}; git -c user.name=t -c user.email=t@example.com commit -qm a`);
  await sh(`git init -q; ${before}`);
  await track(tracked);
  return { ...cluster, sh, track };
}

const filtered = (name: string) =>
  `echo '*.yaml filter=${name}' >.gitattributes; git config filter.${name}.clean base64`;

describeReal('a leak response in a git repository', { programs: ['git', 'sops'] }, () => {
  it('records the leak, and starts only after its command has untracked the plain files', async () => {
    const { run, sh, configs } = await aRepository('secrets.yaml talosconfig');
    const line = 'cluster rotate --only talos,talos-token --compromised --settle 1s --yes --follow';
    const before = configs();

    const refused = await run(line);

    exited(refused, 'refused');
    expect(configs()).toEqual(before);
    expect(failedChecksOf(await run(CHECK)).exposed).toContain('talos');
    await sh(/Run: (git .*)/.exec(refused.stderr)[1]);
    exited(await run(line));
    expect(await sh('git add -A; git ls-files secrets.yaml talosconfig')).toBe('');
  });

  it.each([
    ['a plain bundle', 'secrets.yaml', 'true', 'refused'],
    ['a bundle under LFS', 'secrets.yaml', filtered('lfs'), 'refused'],
    ['a filter that the clone lacks', 'secrets.yaml', "echo '*.yaml filter=crypt' >.gitattributes", 'refused'],
    ['a bundle under a filter', 'secrets.yaml', filtered('crypt'), 'ok'],
    ['an encrypted bundle', 'secrets.yaml', `sops encrypt -i --age ${owner.recipient} secrets.yaml`, 'ok'],
    ['a talosconfig that gets no new key', 'talosconfig', 'true', 'ok'],
  ] as const)('with %s', async (_, tracked, before, exit) => {
    const { run } = await aRepository(tracked, before);

    exited(await run(`${RESPONSE} --dry-run`), exit);
  });

  it.each(['next.yaml', 'link.yaml'])('takes no keys from the tracked %s, and advises only new ones', async (name) => {
    const { run } = await aRepository('next.yaml', 'ln -s next.yaml link.yaml');

    const refused = await run(`${RESPONSE} --to ${name} --yes`);

    exited(refused, 'refused');
    expect(refused.stderr).toMatch(/git tracks .*Use new keys/s);
    expect(refused.stderr).not.toContain('--cached');
    expect(failedChecksOf(await run(CHECK)).exposed).toContain('talos-token');
  });

  it('resumes although the bundle is tracked by then', async () => {
    const { run, track } = await aRepository('next.yaml');
    const line = 'cluster rotate --only talos --compromised --settle 1s --yes';
    exited(await run(line), 'handoff');
    await track('secrets.yaml');

    exited(await run(`${line} --follow`));
  });

  it('differs from an ordinary rotation, which warns', async () => {
    const { ok } = await aRepository('secrets.yaml next.yaml');

    const { plan } = JSON.parse(await ok('cluster rotate --to next.yaml --dry-run -o json'));

    expect(plan.warnings.filter((each) => each.startsWith('Git tracks'))).toEqual([
      expect.stringContaining('secrets.yaml'),
      expect.stringContaining('next.yaml'),
    ]);
  });
});
