import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { resultOf } from '../../../internal/server/result.ts';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { createEnvelope } from '../../../pkg/bundle/index.ts';
import { aFolder } from '../../builders/cli.ts';
import { aCaCluster } from '../../simulation/sample/ca-cluster.ts';
import { exited } from '../../simulation/sample/cli-cluster.ts';
import { describeReal } from '../../support/real.ts';
import { output, run } from '../../support/run.ts';
import { aSopsUser, type SopsUser } from '../../support/sops.ts';

const [owner, departed, stranger] = [await aSopsUser(), await aSopsUser(), await aSopsUser()];
const guide = readFileSync(new URL('../../../docs/guides/leaked-secrets.md', import.meta.url), 'utf8');
const BUNDLE = 'prod/secrets.sops.yaml';
const TOKEN = 'cluster rotate --dir prod --only talos-token';
const short = ({ recipient }: SopsUser) => `${recipient.slice(0, 20)}…`;
const secretsIn = (text: string) => [...text.matchAll(/(?:key|secret|token): (\S+)/g)].map(([, value]) => value);

/** A simulated cluster whose bundle is in git, encrypted for both users. All but the credentials is committed, even the archive. */
async function aRepository(terminal = {}) {
  const cluster = await aCaCluster(1, {}, { env: owner.env, ...terminal });
  const at = (name: string) => join(cluster.path, name);
  const sh = (line: string) => output('sh', ['-ec', line], { cwd: cluster.path, env: owner.env });
  const allow = (...users: SopsUser[]) =>
    writeFileSync(
      at('.sops.yaml'),
      `creation_rules:\n- path_regex: ^prod/\n  age: ${users.map(({ recipient }) => recipient).join()}\n`,
    );
  const commit = () =>
    sh('git add -Af . ":!*config"; git -c user.name=t -c user.email=t@example.com commit -qm change');
  mkdirSync(at('prod'));
  renameSync(at('talosconfig'), at('prod/talosconfig'));
  renameSync(at('secrets.yaml'), at(BUNDLE));
  allow(owner, departed);
  await sh(`git init -q; sops encrypt -i ${BUNDLE}`);
  await commit();

  /** The current secrets that a user can decrypt from any file of any commit. */
  async function openTo({ env }: SopsUser): Promise<string[]> {
    let seen = '';
    for (const name of (await sh('git grep -l AES256_GCM $(git rev-list --all)')).trim().split('\n')) {
      const input = await sh(`git show ${name}`);
      seen += (await run('sops', ['decrypt', '--input-type', 'yaml', '--output-type', 'yaml'], { env, input })).stdout;
    }
    return secretsIn(await sh(`sops decrypt ${BUNDLE}`)).filter((secret) => seen.includes(secret));
  }
  return { ...cluster, at, sh, allow, commit, openTo };
}

describeReal('the key of an administrator who has left', { programs: ['sops', 'git'] }, () => {
  it("opens no current secret in the directory or in git's history after the leak guide's steps", async () => {
    const { run, sh, allow, commit, openTo } = await aRepository();
    exited(await run('cluster rotate --dir prod --only etcd-encryption --provider aesgcm --yes'));
    await commit();
    expect(await openTo(departed)).toHaveLength(9);

    allow(owner);
    await sh(/^sops updatekeys .*/m.exec(guide)[0]);
    const said = exited(await run(`${/^ichor (cluster rotate .*--all.*)/m.exec(guide)[1]} --yes --follow`));
    await commit();

    expect(said).toContain(`open with ${short(owner)}.`);
    expect(await openTo(departed)).toEqual([]);
    expect(await openTo(owner)).toHaveLength(9);
    expect(await sh(`grep -rl ${departed.recipient} prod || true`)).toBe('');
  });

  it('is named before the advice to push, with steps that lock it out', async () => {
    const { run, sh, allow } = await aRepository();
    allow(owner);

    const [plan, summary] = exited(await run(`${TOKEN} --yes`)).split(/^Operation \S+ completed/m);

    const warning = `${short(departed)} can open the new secrets, though not listed in .sops.yaml.`;
    expect(plan).toContain(warning);
    expect(summary.slice(0, summary.indexOf('Commit and push'))).toContain(warning);
    const [, sops, ichor] = /Beside the bundle, run: (sops .*) && ichor (.*)/.exec(summary);
    await sh(`cd prod; echo y | ${sops}`);
    expect(exited(await run(ichor))).toContain('No node was changed.');
    expect(exited(await run(ichor))).toContain('Nothing was changed.');
    expect(await sh(`grep -rl ${departed.recipient} prod || true`)).toBe('');
    expect(secretsIn(await sh('sops decrypt prod/archive/*'))).toHaveLength(9);
  });

  it("is first among a leak response's warnings, with the steps", async () => {
    const { run } = await aRepository({ isTerminal: true, size: { columns: 80, rows: 24 }, answers: [false] });

    const { stdout } = await run('cluster rotate --dir prod --all --compromised');

    const [, first, second] = stdout.split('\nWarnings:')[1].split(/^ {2}- /m);
    expect(first).toContain(short(departed));
    expect(second).toContain('sops updatekeys secrets.sops.yaml && sops rotate -i secrets.sops.yaml\n');
  });

  it('stops a leak response once the rule lacks it, until the printed commands have run', async () => {
    const { run, sh, allow, commit, openTo } = await aRepository();
    allow(owner);
    const respond = 'cluster rotate --dir prod --all --compromised --yes --follow';

    const refused = await run(respond);

    exited(refused, 'refused');
    expect(refused.stderr).toContain(`${departed.recipient} would open the new secrets`);
    expect(await sh('git diff --name-only')).toBe('.sops.yaml\n');
    expect(exited(await run('cluster status --dir prod --check'), 'check-failed')).toMatch(
      /leaked.*sops rotate -i --rm-age/s,
    );
    await sh(`cd /; ${/Run: (sops .*)/.exec(refused.stderr)[1]}`);
    exited(await run(respond));
    await commit();
    expect(await openTo(departed)).toEqual([]);
    expect(await openTo(owner)).toHaveLength(9);
  });

  it('stops a leak response behind another rotation, which then ends as usual', async () => {
    const { run, sh, allow, commit, openTo } = await aRepository();
    exited(await run('cluster rotate --dir prod --only talos,talos-token --yes'), 'handoff');
    allow(owner);
    const respond = 'cluster rotate --dir prod --all --compromised --yes --follow';

    const refused = await run(respond);
    exited(refused, 'refused');
    await sh(/Run: (sops .*)/.exec(refused.stderr)[1]);
    exited(await run(respond));

    await commit();
    expect(await openTo(departed)).toEqual([]);
  });

  it('stops neither the resume nor the abort of a leak response', async () => {
    const { run, allow } = await aRepository();
    const respond = 'cluster rotate --dir prod --only talos --compromised --yes';
    exited(await run(respond), 'handoff');
    allow(owner);

    exited(await run(respond), 'handoff');
    exited(await run('operation abort --dir prod --yes'));
  });

  it('is looked for in the config that SOPS_CONFIG names', async () => {
    using folder = aFolder();
    const config = join(folder.path, 'team rules.yaml');
    writeFileSync(config, `creation_rules: [{path_regex: ^/.*/prod/, age: ${owner.recipient}}]`);
    const { run, sh } = await aRepository({ env: { ...owner.env, SOPS_CONFIG: config } });

    const refused = await run(`${TOKEN} --compromised --yes`);
    exited(refused, 'refused');
    await sh(/Run: (sops .*)/.exec(refused.stderr)[1]);

    expect(exited(await run(`${TOKEN} --compromised --yes`))).toContain(`open with ${short(owner)}.`);
  });

  it.each([
    ['instead', [owner, stranger]],
    ['as well', [owner, departed, stranger]],
  ])(
    'gets a warning without updatekeys from an ordinary rotation if the rule lists another key %s',
    async (_, users) => {
      const { run, sh, allow } = await aRepository();
      allow(...users);

      const said = exited(await run(`${TOKEN} --yes`));

      expect(said).toContain(
        `opens with ${short(owner)}, ${short(departed)}, but its rule in .sops.yaml lists ${users.map(short).join(', ')}.`,
      );
      expect(said).not.toContain('updatekeys');
      await sh(/sops rotate .*FILE/.exec(said)[0].replace('KEY', departed.recipient).replace('FILE', BUNDLE));
      expect(await sh(`cat ${BUNDLE}`)).not.toContain(departed.recipient);
    },
  );

  it("is removed before the push, on a summary's last screen", async () => {
    const { run } = await aRepository({ isTerminal: true, size: { columns: 80, rows: 24 } });

    const said = exited(await run('cluster rotate --dir prod --all --compromised --yes --follow'));

    const screen = said.split('\n').slice(-24).join('\n');
    expect(screen).toContain(short(departed));
    expect(screen).toMatch(/Next steps:.*sops updatekeys .* config\s+apply.*Commit and push/s);
  });

  it("is named in the web UI's next steps, before the push", async () => {
    const { run, at } = await aRepository();
    const { operation } = JSON.parse(exited(await run(`${TOKEN} --compromised --yes -o json`)));
    const store = await openEmbeddedStore({ directory: at('prod'), credentials: { env: owner.env } });

    const { nextSteps } = await resultOf({ store, selection: () => [] }, operation);

    expect(nextSteps[0].text).toMatch(new RegExp(`${short(departed)}.*sops updatekeys`));
    expect(nextSteps[1].text).toMatch(/^Commit and push secrets\.sops\.yaml/);
  });

  it('is named by an abort that keeps new join secrets, before the advice to export or push', async () => {
    const { run, allow } = await aRepository();
    allow(owner);
    exited(await run('cluster rotate --dir prod --only talos,talos-token --yes'), 'handoff');

    const said = exited(await run('operation abort --dir prod --yes'));

    expect(said).toMatch(
      new RegExp(`${short(departed)} can open.*sops updatekeys.*Commit and push.*bundle-export`, 's'),
    );
  });

  it('is named in JSON, and by an export that it can open', async () => {
    const { run, allow } = await aRepository();
    const warningsOf = async (line) => JSON.parse(exited(await run(`${line} -o json`))).warnings?.join(' ');
    const exporting = 'cluster bundle-export --dir prod';
    expect(await warningsOf(exporting)).toBeUndefined();

    allow(owner);

    for (const line of [`${TOKEN} --yes`, exporting])
      expect(await warningsOf(line)).toMatch(new RegExp(`^${short(departed)} can open.*sops updatekeys`));
    expect(await warningsOf(`${exporting} --recipient ${owner.recipient}`)).toBeUndefined();
  });

  it('is only listed, unless the --to file lacks it', async () => {
    const { run, sh, at } = await aRepository();
    const listed = exited(await run(`${TOKEN} --dry-run`));
    expect(listed).toContain(`secrets.sops.yaml opens with ${short(owner)}, ${short(departed)}.`);
    expect(listed).not.toContain('updatekeys');

    const next = (await sh(`sops decrypt ${BUNDLE}`)).replace(/ token: .*/, ' token: abcdef.0123456789abcdef');
    writeFileSync(at('prod/next.yaml'), next);
    await sh(`sops encrypt -i --age ${owner.recipient} prod/next.yaml`);
    writeFileSync(at('.sops.yaml'), '[');

    const said = exited(await run(`${TOKEN} --dry-run --to prod/next.yaml`));
    expect(said).toContain(`${short(departed)} can open the new secrets, though not listed in next.yaml.`);
    expect(said).toContain('cannot compare the recipients');
  });

  it('leaves the archive when the bundle moves from SOPS to age', async () => {
    const { run, sh, at, read } = await aRepository();
    exited(await run(`${TOKEN} --yes`));
    const envelope = createEnvelope({ recipients: [owner.recipient] }, { armored: true });
    writeFileSync(at('prod/secrets.yaml'), await envelope.seal(Buffer.from(await sh(`sops decrypt ${BUNDLE}`)), ''));
    rmSync(at(BUNDLE));
    writeFileSync(at('key'), owner.env.SOPS_AGE_KEY);

    const said = exited(await run(`${TOKEN} --yes --compromised --identity key`));

    expect(said).toContain(`The new secrets in secrets.yaml open with ${short(owner)}.`);
    const names = readdirSync(at('prod/archive'));
    expect(names).toEqual([expect.stringMatching(/\.yaml\.age$/)]);
    expect(read(`prod/archive/${names[0]}`)).toMatch(/^-----BEGIN AGE/);
  });
});
