import { existsSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { CHECK, exited, failedChecksOf } from '../../simulation/sample/cli-cluster.ts';
import { describeReal } from '../../support/real.ts';
import { aRepository, cureIn, filtered, owner, SEAL } from './repository.ts';

const RESPONSE = 'cluster rotate --only talos-token --compromised --settle 1s';
const PASSED = { exposed: [], others: [] };

describeReal('a leak response in a git repository', { programs: ['git', 'sops', 'age'] }, () => {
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
    ['a filter that fails', 'secrets.yaml', filtered('crypt', 'false'), 'refused'],
    ['a filter that changes nothing', 'secrets.yaml', filtered('crypt', 'cat'), 'refused'],
    ['a filter that only reformats', 'secrets.yaml', filtered('crypt', 'fold -w 20'), 'refused'],
    ['a filter that hides one key', 'secrets.yaml', filtered('crypt', 'grep -v token'), 'refused'],
    ['a bundle under a filter', 'secrets.yaml', filtered('crypt'), 'ok'],
    ['an encrypted bundle', 'secrets.yaml', `${SEAL} secrets.yaml`, 'ok'],
    [
      'SOPS rules that leave the tokens plain',
      'secrets.yaml',
      `${SEAL} --encrypted-regex '^key$' secrets.yaml`,
      'refused',
    ],
    ['a talosconfig that gets no new key', 'talosconfig', 'true', 'ok'],
  ] as const)('with %s', async (_, tracked, before, exit) => {
    const { run } = await aRepository(tracked, before);

    exited(await run(`${RESPONSE} --dry-run`), exit);
  });

  it.each([
    ['talos', 'kubeconfig'],
    ['kubernetes', 'talosconfig'],
  ])('for the %s CA is refused for a tracked %s, which its hand-off renews too', async (target, name) => {
    const { run, ok, track } = await aRepository('next.yaml');
    await ok('cluster credentials');
    await track(name);

    const refused = await run(`cluster rotate --only ${target} --compromised --dry-run`);

    exited(refused, 'refused');
    expect(refused.stdout + refused.stderr).toContain(`--cached -- ${name}`);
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
});

describeReal('an ordinary rotation in a git repository', { programs: ['git', 'sops', 'age'] }, () => {
  const ROTATION = 'cluster rotate --only talos,bootstrap-token --settle 1s --yes --follow';
  const rule = (more = '') => `echo "creation_rules: [{age: ${owner.recipient}${more}}]" >.sops.yaml`;
  const sopsCureIn = (text: string) => `(cd /; ${/Run: (sops .*)/.exec(text)?.[1]})`;

  it.each([
    ['its rule', rule()],
    ['a key of your own', 'echo "creation_rules: [{path_regex: other}]" >.sops.yaml'],
  ])('is refused for a plain bundle, until the first cure has encrypted it for %s', async (_, before) => {
    const { run, sh, configs } = await aRepository('secrets.yaml talosconfig', before);
    const old = configs();

    const refused = await run(ROTATION);

    exited(refused, 'refused');
    expect(configs()).toEqual(old);
    expect(refused.stderr).toMatch(/1\. Encrypt the bundle.*2\. Untrack them.*another lasting copy/s);
    await sh(sopsCureIn(refused.stderr).replace('AGE_PUBLIC_KEY', owner.recipient));
    exited(await run(ROTATION));
    expect(await sh('git add -A; git grep --cached -lE "key: LS0t" -- ":!next.yaml" || true')).toBe('');
  });

  it('prints no sops command until the rule that it names replaces one that would encrypt no key', async () => {
    const { run, sh, at, read } = await aRepository('secrets.yaml', rule(", encrypted_regex: '^(data|stringData)\\$'"));

    const refused = await run(ROTATION);

    expect(refused.stderr).not.toContain('Run: sops');
    writeFileSync(
      at('.sops.yaml'),
      read('.sops.yaml').replace('[', () => `[${/creation_rules: (.*)/.exec(refused.stderr)[1]}, `),
    );
    await sh(sopsCureIn((await run(ROTATION)).stderr));
    expect(read('secrets.yaml')).not.toMatch(/(key|secret|token): (?!ENC)/);
  });

  it('names the fields that the SOPS rule leaves plain, and is refused only if it would fill one', async () => {
    const partly = `${rule(", encrypted_regex: '^(secret|token|key)\\$'")}; sops encrypt -i secrets.yaml`;
    const { run, ok, sh, read } = await aRepository('secrets.yaml', partly);
    const gaps = /SOPS rule \(encrypted_regex: .*\) leaves secrets.bootstraptoken, secrets.secretboxencryptionsecret/;
    await ok('cluster rotate --only talos,talos-token --dry-run');
    expect(await ok('cluster status')).toMatch(gaps);

    const refused = await run(ROTATION);

    exited(refused, 'refused');
    expect(refused.stderr).toMatch(gaps);
    expect(refused.stderr).not.toContain('plain text');
    expect(refused.stderr).not.toContain('Run: sops');
    await sh(rule());
    await sh(sopsCureIn((await run(ROTATION)).stderr));
    exited(await run(ROTATION));
    expect(read('secrets.yaml')).toMatch(/bootstraptoken: ENC/);
  });

  it("is refused with the steps that mend a bundle under Flux's rule", async () => {
    const flux = `${rule(", encrypted_regex: '^(data|stringData)\\$'")}; sops encrypt -i secrets.yaml`;
    const { run, sh, at, read } = await aRepository('secrets.yaml', flux);

    const refused = await run(ROTATION);

    exited(refused, 'refused');
    expect(refused.stderr).toMatch(/SOPS rule .* leaves .*certs.os.key/);
    const added = /creation_rules: (.*)/.exec(refused.stderr)[1];
    writeFileSync(
      at('.sops.yaml'),
      read('.sops.yaml').replace('[', () => `[${added}, `),
    );
    await sh(sopsCureIn((await run(ROTATION)).stderr));
    exited(await run(ROTATION));
    expect(read('secrets.yaml')).not.toMatch(/(key|secret|token): (?!ENC)/);
  });

  it('ends without advice to commit a bundle whose SOPS rule leaves fields plain', async () => {
    const partly = `${rule(", encrypted_regex: '^(secret|token|key)\\$'")}; sops encrypt -i secrets.yaml`;
    const { ok } = await aRepository('secrets.yaml', partly);

    const said = await ok('cluster rotate --only talos-token --yes --settle 1s');

    expect(said).toMatch(/Do not commit secrets.yaml as it is: its SOPS rule .* leaves secrets.bootstraptoken/);
    expect(said).not.toContain('Commit and push');
  });

  it("quotes git's error, and is refused only for the files that would get a plain key", async () => {
    const { run, ok, sh } = await aRepository('next.yaml', `${SEAL} secrets.yaml`);
    await sh('echo damaged >.git/index');

    const refused = await run(ROTATION);

    exited(refused, 'refused');
    expect(refused.stderr).toMatch(/git may track \S+talosconfig, .*fatal: .*index/);
    expect(refused.stderr).not.toContain('--cached');
    const planned = await run(`${RESPONSE} --to next.yaml --dry-run`);
    expect(planned.stdout + planned.stderr).not.toMatch(/git (may )?track/);
    await ok('cluster rotate --only talos-token,bootstrap-token,cluster-identity --compromised --yes --settle 1s');
    await ok('cluster status --check');
  });

  it('is cured for good by the command that a dry run prints', async () => {
    const { run, sh } = await aRepository('secrets.yaml talosconfig', "printf '!talosconfig' >.gitignore");

    const { stdout } = await run('cluster rotate --only talos --dry-run');

    await sh(cureIn(stdout));
    expect(await sh('git add -A; git ls-files secrets.yaml talosconfig')).toBe('');
  });

  it('leaves a warning to a renewal, and to a check in which git fails', async () => {
    const { ok, sh } = await aRepository('secrets.yaml talosconfig');
    expect(await ok('cluster credentials')).toMatch(/warning: git tracks \S+talosconfig/);
    await sh('echo damaged >.git/index');

    expect(await ok('cluster status --check')).toMatch(/Warning: git may track .*secrets.yaml.*fatal: .*index/);
  });

  it('is refused before the first step of a verification', async () => {
    const { run } = await aRepository('secrets.yaml');

    const refused = await run('cluster verify --yes');

    exited(refused, 'refused');
    expect(refused.stderr).toContain('Encrypt the bundle');
  });

  it.each([
    ['resumes', 'cluster rotate --yes --follow --settle 1s', 'git add -f secrets.yaml talosconfig'],
    ['resumes while git fails', 'cluster rotate --yes --follow --settle 1s', 'echo damaged >.git/index'],
    ['aborts', 'operation abort --yes', 'git add -f secrets.yaml talosconfig'],
    ['aborts while git fails', 'operation abort --yes', 'echo damaged >.git/index'],
  ])('%s once it is under way', async (_, line, change) => {
    const { run, ok, sh } = await aRepository('next.yaml');
    await ok('cluster credentials');
    exited(await run(ROTATION.replace(' --follow', '')), 'handoff');
    await sh(change);

    await ok(line);

    expect(failedChecksOf(await run(CHECK))).toEqual(PASSED);
  });
});

describeReal('a cluster that has had a leak', { programs: ['git', 'sops', 'age'] }, () => {
  async function responded(before = 'true') {
    // That file has most of the current keys.
    const repository = await aRepository('README', `rm next.yaml; touch README; ${before}`);
    await repository.rotate('talos-token,bootstrap-token,cluster-identity --compromised');
    return repository;
  }

  it.each([
    ['on one line', 'true'],
    ['in block scalars', String.raw`sed -i -E 's/^( +)key: (.*)/\1key: >-\n\1  \2/' secrets.yaml`],
  ])('restores no key into a tracked bundle with keys %s, until the cure of the status has run', async (_, format) => {
    const { run, ok, sh, at, rotate, remember, track } = await responded(format);
    const revert = remember();
    await rotate('talos');
    revert();
    await track('secrets.yaml talosconfig');

    exited(await run('cluster credentials'), 'refused');

    expect(await sh('git status --porcelain --untracked-files=no')).toBe('');
    await sh(cureIn((await run('cluster status')).stdout));
    await ok('cluster credentials');
    expect(failedChecksOf(await run(CHECK))).toEqual(PASSED);
    expect(existsSync(at('kubeconfig'))).toBe(true);
  });

  it('renews no tracked credential, but completes a hand-off and aborts', async () => {
    const { run, ok, sh, track } = await responded();
    const changed = () => sh('git status --porcelain --untracked-files=no');
    exited(await run('cluster rotate --only talos --settle 1s --yes'), 'handoff');
    await track('talosconfig');
    await ok('cluster credentials --acknowledge --yes');
    expect(await changed()).toContain('talosconfig');
    await ok('operation abort --yes');
    await sh(`sed -i '/ crt:/d; / key:/d' talosconfig`);
    await track('talosconfig');

    const refused = await run('cluster credentials');

    exited(refused, 'refused');
    expect(await changed()).toBe('');
    await sh(cureIn(refused.stderr));
    await ok('cluster credentials');
  });

  it.each([
    ['its own list', 'true'],
    ["only the cluster's list", 'rm -r documents operations'],
  ])('starts no ordinary rotation into a tracked bundle, by %s', async (_, forget) => {
    const { run, sh, rotate, track } = await responded();
    await sh(forget);
    await track('secrets.yaml');

    const refused = await run('cluster rotate --only talos-token --settle 1s --yes');

    exited(refused, 'refused');
    await sh(cureIn(refused.stderr));
    await rotate('talos-token');
  });

  it('fails the check while git tracks a current key', async () => {
    const { run, ok, sh, track } = await responded();
    await ok('cluster bundle-export --to saved.yaml');
    await sh('cp talosconfig my-talos');
    const names = ['my-talos', 'saved.yaml', 'secrets.yaml', 'talosconfig'];
    await track(names.join(' '));

    const checked = await run('cluster status --check');

    exited(checked, 'check-failed');
    expect(/Check failed: git tracks (.*) with/.exec(checked.stdout)?.[1].split(', ').sort()).toEqual(names);
    expect(checked.stdout).not.toMatch(/leaked|exposed/i);
    await sh(cureIn(checked.stdout));
    expect(failedChecksOf(await run(CHECK))).toEqual(PASSED);
  });

  it('passes the check with a filter that encrypts, and with a key that was replaced', async () => {
    const { run, sh, rotate, track } = await responded(filtered('crypt'));
    await track('secrets.yaml');
    await sh('cp talosconfig my-talos');
    await track('my-talos');

    await rotate('talos');

    expect(failedChecksOf(await run(CHECK))).toEqual(PASSED);
  });

  it('differs from one without a leak, where a restore works and the check only warns', async () => {
    const { ok, rotate, remember, recover, track } = await aRepository('next.yaml');
    const revert = remember();
    await rotate('talos');
    revert();
    await track('secrets.yaml talosconfig');

    await recover();

    expect(await ok('cluster status --check')).toMatch(/Warning: git tracks .*secrets.yaml/);
  });
});
