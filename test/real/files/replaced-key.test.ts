import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { aCaCluster } from '../../simulation/sample/ca-cluster.ts';
import { exited } from '../../simulation/sample/cli-cluster.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';
import { aSopsUser, type SopsUser } from '../../support/sops.ts';

const users = await Promise.all([aSopsUser(), aSopsUser(), aSopsUser(), aSopsUser()]);
const [leaked, fresh, colleague, stranger] = users.map(({ recipient }) => recipient);
const keysOf = (...some: SopsUser[]) => some.map(({ env }) => env.SOPS_AGE_KEY).join('\n');
const groups = (...all: string[][]) => ({ key_groups: all.map((age) => ({ age })) });
const BUNDLE = 'talos/secrets.sops.yaml';
const RESPOND =
  'cluster rotate --only talos-token,bootstrap-token,cluster-identity --compromised --yes --settle 1s --dir';

/** A simulated cluster whose bundle in `talos` was encrypted by this rule. */
async function aSopsCluster(first: object) {
  const env = { PATH: process.env.PATH, SOPS_AGE_KEY: keysOf(...users) };
  const cluster = await aCaCluster(1, {}, { env });
  const at = (name: string) => join(cluster.path, name);
  const sh = (line: string) => output('sh', ['-ec', line], { cwd: cluster.path, env });
  const setRule = (rule: object) =>
    writeFileSync(at('.sops.yaml'), JSON.stringify({ creation_rules: [{ path_regex: '^talos/', ...rule }] }));
  mkdirSync(at('talos'));
  renameSync(at('talosconfig'), at('talos/talosconfig'));
  renameSync(at('secrets.yaml'), at(BUNDLE));
  setRule(first);
  await sh(`sops encrypt -i ${BUNDLE}`);
  const readersOf = (name: string) => [...cluster.read(name).matchAll(/recipient: (\S+)/g)].map(([, key]) => key);
  return { ...cluster, env, at, sh, setRule, readersOf };
}

describeReal('a leak response for a bundle with a key that its rule lacks', { programs: ['sops'] }, () => {
  it.each([
    ['the only key', { age: leaked }, { age: fresh }, [fresh]],
    ['one of several', { age: `${leaked},${colleague}` }, { age: `${colleague},${stranger}` }, [colleague]],
    ['all of several', { age: `${leaked},${stranger}` }, { age: [fresh, colleague] }, [fresh, colleague]],
    [
      'one key of a group',
      groups([fresh], [leaked, colleague]),
      groups([fresh], [colleague, stranger]),
      [fresh, colleague],
    ],
    ['the first group', groups([leaked], [colleague]), groups([fresh], [colleague, stranger]), [fresh, colleague]],
    ['a later group', groups([colleague], [leaked]), groups([colleague], [fresh]), [colleague, fresh]],
    ['a group that is gone', groups([leaked], [colleague]), groups([colleague]), [colleague]],
  ])('starts once the printed command has replaced %s', async (_, first, next, readers) => {
    const { run, sh, setRule, readersOf } = await aSopsCluster(first);
    const differing = users
      .map(({ recipient }) => recipient)
      .filter((key) => JSON.stringify(first).includes(key) !== JSON.stringify(next).includes(key));
    setRule(next);

    const refused = await run(`${RESPOND} talos`);

    exited(refused, 'refused');
    for (const key of differing) expect(refused.stderr).toContain(key);
    await sh(`cd /; ${/Run: (sops .*)/.exec(refused.stderr)[1]}`);
    exited(await run(`${RESPOND} talos`));
    expect(readersOf(BUNDLE)).toEqual(readers);
  });

  it('prints no command that would encrypt the bundle again by a rule that covers no key', async () => {
    const { run, setRule } = await aSopsCluster(groups([leaked], [colleague]));
    setRule({ ...groups([colleague]), encrypted_regex: '^(data|stringData)$' });

    const refused = await run(`${RESPOND} talos`);

    expect(refused.stderr).toContain('put this rule first');
    expect(refused.stderr).not.toContain('Run: sops');
  });

  it.each([
    ['lists no key', 'creation_rules: [{path_regex: ^talos/, age: }]', 'List a safe recipient'],
    ['is not valid YAML', 'creation_rules: [', 'Correct that file'],
  ])('prints no command if the config %s', async (_, config, advice) => {
    const { run, at } = await aSopsCluster({ age: leaked });
    writeFileSync(at('.sops.yaml'), config);

    const refused = await run(`${RESPOND} talos`);

    exited(refused, 'refused');
    expect(refused.stderr).toContain(advice);
    expect(refused.stderr).not.toContain('Run: sops');
  });

  it.each([
    ['a key', { age: leaked }, { age: fresh }, [fresh]],
    ['a group', groups([colleague], [leaked]), groups([colleague], [fresh]), [colleague, fresh]],
  ])("holds an imported copy to its source's rule, which has replaced %s", async (_, first, next, readers) => {
    const { run, sh, setRule, readersOf } = await aSopsCluster(first);
    exited(await run(`cluster import --secrets ${BUNDLE} --talosconfig talos/talosconfig --dir copy`));
    setRule(next);
    await sh(`sops updatekeys --yes ${BUNDLE}`);

    const refused = await run(`${RESPOND} copy`);

    exited(refused, 'refused');
    await sh(/Run: (sops .*)/.exec(refused.stderr)[1]);
    exited(await run(`${RESPOND} copy`));
    expect(readersOf('copy/secrets.yaml')).toEqual(readers);
  });

  it('only warns if no rule matches, and the source is unknown', async () => {
    const { run, setRule } = await aSopsCluster({ age: leaked });
    setRule({ path_regex: '^other/', age: fresh });

    expect(exited(await run(`${RESPOND} talos`))).toContain('No SOPS rule matches secrets.sops.yaml');
  });
});

describeReal("Ichor's documents for an age key that was destroyed", { programs: ['sops'] }, () => {
  async function afterDestroying(options = '') {
    const cluster = await aSopsCluster({ age: leaked });
    exited(
      await cluster.run(`cluster rotate --dir talos --only etcd-encryption,cluster-identity --yes --follow${options}`),
    );
    exited(await cluster.run('etcd backup now --dir talos'));
    cluster.setRule({ age: fresh });
    await cluster.sh(`sops updatekeys --yes ${BUNDLE}`);
    return cluster;
  }
  const ROTATE = 'cluster rotate --dir talos --only etcd-encryption,cluster-identity --yes --follow';
  const LOSS = 'the earlier encryption keys, which open the Secrets in older etcd backups';

  it.each([`${RESPOND} talos`, 'etcd backup now --dir talos'])('stop neither the status nor %s', async (line) => {
    const { run, env, at, sh } = await afterDestroying();
    await sh(
      '[ ! -e talos/documents/encryption-patch.yaml ] || sops updatekeys --yes talos/documents/encryption-patch.yaml',
    );
    env.SOPS_AGE_KEY = keysOf(users[1]);
    const retired = readFileSync(at('talos/documents/retired-keys.yaml'), 'utf8');

    expect(exited(await run('cluster status --dir talos'))).toContain(`retired-keys.yaml, which holds ${LOSS}`);
    exited(await run('cluster status --dir talos --check'), 'check-failed');
    expect(exited(await run(`${RESPOND} talos --dry-run`))).toContain(LOSS);
    expect(exited(await run(line))).toContain(`continues without ${LOSS}`);

    expect(await sh('cat talos/documents/damaged-*-retired-keys.yaml')).toBe(retired);
    await sh('rm talos/documents/damaged-*');
    exited(await run('cluster status --dir talos --check'));
  });

  it('come back once the key is found, so that every backup opens after another rotation', async () => {
    const { run, env, sh, setRule } = await aSopsCluster({ age: leaked });
    exited(await run('etcd backup now --dir talos'));
    exited(await run(ROTATE));
    setRule({ age: fresh });
    await sh(`sops updatekeys --yes ${BUNDLE}`);
    env.SOPS_AGE_KEY = keysOf(users[1]);
    exited(await run('etcd backup now --dir talos'));
    exited(await run(ROTATE));
    expect(exited(await run('cluster bundle-export --dir talos --to saved.yaml'))).toContain('export again');

    env.SOPS_AGE_KEY = keysOf(...users);
    exited(await run('config apply --dir talos --yes'));

    env.SOPS_AGE_KEY = keysOf(users[1]);
    const backups = (await sh('ls talos/backups/*.db.age')).trim().split('\n');
    expect(backups).toHaveLength(2);
    for (const [index, path] of backups.entries())
      exited(await run(`etcd backup decrypt ${path} --dir talos --to ${index}.db`));
    expect(exited(await run('cluster status --dir talos --check'))).toContain('cluster bundle-export');
  });

  it("leave an import that works, if the bundle's only key is lost too", async () => {
    const { run, env } = await aSopsCluster({ age: leaked });
    env.SOPS_AGE_KEY = keysOf(users[1]);

    const { stderr } = await run('cluster status --dir talos');

    exited(await run(/ichor (cluster import .*)/.exec(stderr)[1]));
    exited(await run('cluster status --dir NEW_DIRECTORY'));
  });

  it('stop an export, whose error says how to go on and what is lost', async () => {
    const { run, env } = await afterDestroying();
    env.SOPS_AGE_KEY = keysOf(users[1]);

    const refused = await run('cluster bundle-export --dir talos');

    exited(refused, 'directory');
    expect(refused.stderr).toMatch(/If the key of this file is gone, move it out of the directory. You then lose/);
  });

  it('keep an encryption patch, which the nodes use, and advise an import', async () => {
    const { run, env, read } = await afterDestroying(' --provider aesgcm');
    env.SOPS_AGE_KEY = keysOf(users[1]);
    const patch = read('talos/documents/encryption-patch.yaml');

    const refused = await run(`${RESPOND} talos`);

    exited(refused, 'directory');
    expect(refused.stderr).toContain('ichor cluster import --dir NEW_DIRECTORY');
    expect(read('talos/documents/encryption-patch.yaml')).toBe(patch);
    exited(await run('cluster import --talosconfig talos/talosconfig --dir new'));
    exited(await run(`${RESPOND} new`));
  });
});
