import { existsSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { aFolder } from '../../builders/cli.ts';
import { CHECK, exited } from '../../simulation/sample/cli-cluster.ts';
import { anOwnersDirectory } from '../../simulation/sample/owners-directory.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';
import { aSopsUser } from '../../support/sops.ts';

const owner = await aSopsUser();
const COMMIT = 'git add -A; git -c user.name=t -c user.email=t@example.com commit -q --allow-empty -m a';
const SEALED = `sops encrypt --age ${owner.recipient} secrets.yaml >talsecret.sops.yaml; rm secrets.yaml`;
const IN_GIT = 'git init -q; echo talosconfig >.git/info/exclude';
const HAND_OFF = 'cluster rotate --only talos --yes --settle 1s';

/** A simulated cluster's directory, after these shell lines, and a home directory outside it. */
async function anOwner(before: string) {
  const folder = aFolder();
  onTestFinished(() => folder[Symbol.dispose]());
  const home = folder.path;
  const cluster = await anOwnersDirectory({ openStore: openEmbeddedStore, env: owner.env, home });
  const sh = (line: string) => output('sh', ['-ec', line], { cwd: cluster.path, env: owner.env });
  await sh(before);
  return { ...cluster, sh, home, kept: () => globSync(join(home, '.ichor/talosconfigs/*')) };
}

describeReal('the copy of a new talosconfig', { programs: ['git', 'sops'] }, () => {
  it.each([
    ['a plain bundle', IN_GIT],
    [
      'a reset SOPS bundle and its old talosconfig',
      `git init -q; ${SEALED}; ${COMMIT}; git rm -q --cached talosconfig`,
    ],
  ])('imports the cluster after git clean -x, with %s', async (_, before) => {
    const { run, ok, sh, rotate, kept } = await anOwner(before);
    await rotate('talos');
    await sh('git clean -qffdx; git reset -q --hard');

    const { stdout, stderr } = await run('cluster status');

    const command = /run: ichor (cluster import .*talosconfigs.*)/.exec(stdout + stderr)?.[1] ?? '';
    expect(command, stdout + stderr).toContain(kept()[0]);
    await ok(command);
    exited(await run(`${CHECK} --dir NEW_DIRECTORY`));
  });

  it('is offered by each command that refuses an outdated bundle', async () => {
    const { run, sh, rotate, kept } = await anOwner(
      `git init -q; ${SEALED}; ${COMMIT}; git rm -q --cached talosconfig`,
    );
    await rotate('talos');
    await sh('git clean -qffdx; git reset -q --hard');

    for (const line of ['cluster rotate --only talos --yes', 'config apply --yes', 'etcd backup now'])
      expect((await run(line)).stderr, line).toContain(kept()[0]);
  });

  it('is offered to an import without a talosconfig, and not for a bad option', async () => {
    const { run, rotate, kept } = await anOwner(IN_GIT);
    await rotate('talos');

    expect((await run('cluster import --dir new --talosconfig missing')).stderr).toContain(kept()[0]);
    expect((await run('cluster rotate --only CURRENT_TALOSCONFIG')).stderr).not.toContain(kept()[0]);
  });

  it('stays until a commit has the CA', async () => {
    const { ok, sh, rotate, kept } = await anOwner(`${IN_GIT}; ${SEALED}; ${COMMIT}`);
    await rotate('talos');
    await sh('git add -A');
    await ok('cluster bundle-export');
    expect(kept()).toHaveLength(1);

    await sh(COMMIT);
    await ok('cluster status');

    expect(kept()).toEqual([]);
  });

  it('ends with its own abort, and with an export of a later CA outside the work tree', async () => {
    const { run, ok, rotate, home, kept } = await anOwner(IN_GIT);
    await rotate('talos');
    const first = kept();
    exited(await run(HAND_OFF), 'handoff');
    expect(kept()).toHaveLength(2);
    await ok('operation abort --yes');
    expect(kept()).toEqual(first);
    await rotate('talos');

    await ok(`cluster bundle-export --to ${home}/saved.yaml`);

    expect(kept()).toEqual([]);
  });

  it.each([
    ['outside git', 'true'],
    ['for a lab', `${IN_GIT}; mkdir lab; touch lab/lab.json`],
  ])('is not written %s', async (_, before) => {
    const { run, home } = await anOwner(before);

    exited(await run(HAND_OFF), 'handoff');

    expect(existsSync(join(home, '.ichor'))).toBe(false);
  });

  it('only warns, in the plan and at the hand-off, if it cannot be written', async () => {
    const { ok, rotate, home } = await anOwner(IN_GIT);
    writeFileSync(join(home, '.ichor'), '');

    const { plan } = JSON.parse(await ok('cluster rotate --only talos --dry-run -o json'));

    expect(plan.warnings).toContainEqual(expect.stringContaining('git clean -x could lock you out'));
    expect(await rotate('talos')).toContain('cannot copy the new talosconfig');
  });
});

describeReal('a bundle that git has deleted with the talosconfig', { programs: ['git', 'sops'] }, () => {
  it.each([
    ['its spare copy', 'secrets.yaml', 'true', false],
    ['the last export', 'secrets.yaml', 'true', true],
    ['the last export', 'talsecret.sops.yaml', SEALED, true],
  ])('comes back from %s as %s', async (_, name, before, isExported) => {
    const { run, ok, sh, at, rotate, recover, home } = await anOwner(`${IN_GIT}; ${before}`);
    await rotate('talos');
    if (isExported) await ok(`cluster bundle-export --to ${home}/saved.yaml`);
    for (const each of [name, 'talosconfig']) rmSync(at(each));

    await recover();

    exited(await run(CHECK));
    const isSealed = before === SEALED;
    expect(readFileSync(at(name), 'utf8').includes('ENC[')).toBe(isSealed);
    expect((await sh(`git add -A; git ls-files ${name} talosconfig`)).trim()).toBe(isSealed ? name : '');
  });
});
