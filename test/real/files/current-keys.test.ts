import { writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { CHECK, exited, failedChecksOf } from '../../simulation/sample/cli-cluster.ts';
import { describeReal } from '../../support/real.ts';
import { aRepository, cureIn, filtered, NEW_TOKEN, SEAL } from './repository.ts';

const PROGRAMS = { programs: ['git', 'sops', 'age'] };
const FLUX = `${SEAL} --encrypted-regex '^(data|stringData)$'`;
const JOIN = 'talos-token,bootstrap-token,cluster-identity --compromised';
const README = 'echo cluster >README';

describeReal('the search for current keys', PROGRAMS, () => {
  it('warns of a config that git would add or tracks, and fails the check for a tracked one after a leak', async () => {
    const { run, ok, sh, track, rotate } = await aRepository('README', `${README}; rm next.yaml`);
    const generate = () => sh("mkdir -p nodes; grep ' token:' secrets.yaml >nodes/w1.txt");
    await rotate('talos-token');
    await generate();
    expect(await ok('cluster status --check')).toMatch(/Warning: git would add nodes\/w1.txt with current keys/);
    await track('nodes');
    expect(await ok('cluster status --check')).toMatch(/Warning: git tracks nodes\/w1.txt with current keys/);
    await rotate(JOIN);
    expect(await ok('cluster status --check')).not.toContain('w1.txt');
    await generate();
    await track('nodes');
    await sh('rm -r nodes');

    const checked = await run('cluster status --check');

    exited(checked, 'check-failed');
    await sh(cureIn(checked.stdout));
    await generate();
    expect(await ok('cluster status --check')).not.toContain('w1.txt');
  });

  it('counts no encrypted file, certificate, cluster ID or earlier key', async () => {
    const { ok, sh, track, rotate } = await aRepository('README', `${README}; rm next.yaml`);
    await ok('cluster credentials');
    await sh("mkdir old; cp talosconfig kubeconfig old; grep -E 'secretbox|token:' secrets.yaml >old/keys");
    await rotate('talos,kubernetes,etcd-encryption');
    await rotate(JOIN);
    await sh(`grep -E ' (crt|id):' secrets.yaml >old/public; cp secrets.yaml old/a.yaml; ${SEAL} old/a.yaml`);
    await sh(`sed -i "s|^\\( *\\)ca: .*|$(grep ' ca:' talosconfig)|" old/talosconfig`);
    await sh(`cp kubeconfig old/b.yaml; ${SEAL} --encrypted-regex key-data old/b.yaml`);
    await track('old');

    expect(await ok('cluster status --check')).not.toMatch(/git (tracks|would)/);
  });

  it("finds an administrator's key under any name, and the keys of a rotation under way", async () => {
    const { run, sh, track } = await aRepository('README', `${README}; rm next.yaml`);
    exited(await run('cluster rotate --only talos --settle 1s --yes'), 'handoff');
    await sh('mkdir ci; cp talosconfig.new ci/a; cp rotation.yaml ci/b');
    await track('ci');

    expect((await run('cluster status')).stdout).toContain('git tracks ci/a, ci/b with current keys');
  });

  it('names in the summary a bundle whose SOPS rule leaves the new keys to the next commit', async () => {
    const { rotate } = await aRepository('README', `${README}; ${SEAL} --encrypted-regex ^key secrets.yaml`);

    expect(await rotate('talos-token')).toMatch(/Git would add next.yaml, secrets.yaml \(its SOPS .*trustdinfo.token/);
  });
});

describeReal('a rotation to a file in a git repository', PROGRAMS, () => {
  const ROTATION = 'cluster rotate --to next.yaml --yes --follow --settle 1s';
  const STAGED = `git add -A; git grep --cached -lF ${NEW_TOKEN} || true`;

  it.each([
    ['a plain file', 'true'],
    ['a SOPS file with a plain key', `${FLUX} next.yaml`],
  ])('has git ignore %s, but not in a dry run', async (_, before) => {
    const { ok, sh } = await aRepository('README', `${README}; ${before}`);
    expect(await ok('cluster rotate --to next.yaml --dry-run')).toMatch(/Git does not ignore \S+next.yaml/);
    expect(await sh('git status --porcelain')).toContain('next.yaml');

    const summary = await ok(ROTATION);

    expect(summary).toMatch(/next.yaml has the new keys in plain text.*delete it/);
    expect(summary).not.toMatch(/Use next.yaml|would add/);
    expect(await sh(STAGED)).toBe('');
  });

  it.each([
    ['SOPS', `${SEAL} next.yaml`],
    ['a git filter', filtered('crypt')],
  ])('leaves to git a file that %s encrypts', async (_, before) => {
    const { ok, sh, track } = await aRepository('README', `${README}; ${before}`);
    await track('next.yaml');
    await ok('cluster rotate --to next.yaml --dry-run');
    await sh('git rm -q --cached next.yaml');

    await ok(ROTATION);

    expect(await sh(`${STAGED}; git ls-files next.yaml`)).toMatch(/^next.yaml\s*$/);
  });

  it("finishes if the owner's rule overrules Ichor's, and prints one that holds", async () => {
    const { ok, sh } = await aRepository('.gitignore', "echo '!next.yaml' >.gitignore");

    const summary = await ok(ROTATION);

    await sh(/Git would add next.yaml .*: (printf .*)/.exec(summary)[1]);
    expect(await sh(STAGED)).toBe('');
  });

  it.each([
    ['a plain file', 'true', 'true'],
    ['a SOPS file with a plain key', `${FLUX} next.yaml`, 'true'],
    ['a file that was encrypted after its commit', 'true', `${SEAL} next.yaml`],
  ])('is refused for %s that git tracks', async (_, before, after) => {
    const { run, sh, configs } = await aRepository('next.yaml', before);
    await sh(after);
    const old = configs();

    const refused = await run(ROTATION);

    exited(refused, 'refused');
    expect(refused.stderr).toMatch(/git tracks \S+next.yaml.*Use new keys/s);
    expect(configs()).toEqual(old);
  });

  it('finds the file that was piped in by its new keys alone', async () => {
    const { run, ok, sh, track, terminal } = await aRepository('README', `${README}; cp secrets.yaml old.txt`);
    const piped = ROTATION.replace('next.yaml', '-');
    terminal.stdin = await sh('cat next.yaml; echo');
    await track('next.yaml old.txt');

    const refused = await run(piped);

    exited(refused, 'refused');
    expect(refused.stderr).toMatch(/git tracks \S+next.yaml.*Use new keys/s);
    await sh('git rm -q --cached next.yaml');
    expect(await ok(piped)).toMatch(/Git does not ignore \S+next.yaml/);
    expect(await sh(STAGED)).toBe('');
  });

  it('names the plain fields of a SOPS file outside git too', async () => {
    const { ok, sh } = await aRepository('README', `${README}; ${FLUX} next.yaml`);
    await sh('rm -r .git');

    expect(await ok('cluster rotate --to next.yaml --dry-run')).toMatch(/next.yaml has keys in plain text.*trustdinfo/);
  });
});

describeReal('the status of a directory', PROGRAMS, () => {
  it('names the missing endpoints of a talosconfig, and advises no reboot', async () => {
    const { run, at, read } = await aRepository('README', README);
    writeFileSync(at('talosconfig'), read('talosconfig').replaceAll(/(endpoints|nodes):(\n +- .*)+/g, '$1: []'));

    const { stdout } = await run('cluster status');

    expect(stdout).toMatch(/Next: .*the talosconfig has no endpoints.*config endpoint ADDRESS/);
    expect(stdout).not.toMatch(/reboot/i);
    expect(failedChecksOf(await run(CHECK)).others).not.toEqual([]);
  });
});
