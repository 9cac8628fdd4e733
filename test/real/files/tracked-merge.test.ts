import { dirname } from 'node:path';
import { expect, it } from 'vitest';
import { describeReal } from '../../support/real.ts';
import { run } from '../../support/run.ts';
import { aLab, CURRENT } from '../compatibility/released-lab.ts';

const PRELUDE = `ichor() { "$NODE" "$ICHOR" "$@" --dir lab; }
  git() { command git -c user.name=t -c user.email=t@example.com "$@"; }`;

describeReal('a merge into files that git tracks', { programs: ['git'] }, () => {
  it('is refused before the hand-off completes, until its cure has run', async () => {
    await using lab = await aLab();
    const home = dirname(lab.directory);
    const env = { HOME: home, KUBECONFIG: undefined, TALOSCONFIG: undefined, NODE: process.execPath, ICHOR: CURRENT };
    async function sh(line: string, code = 0): Promise<string> {
      const result = await run('sh', ['-ec', `${PRELUDE}\n${line}`], { cwd: home, env });
      expect(result.code, `${line}\n${result.stdout}${result.stderr}`).toBe(code);
      return result.stdout + result.stderr;
    }
    const merge = 'ichor cluster credentials --acknowledge --merge --yes';
    const commit = 'git add -f .kube/config .talos/config; git commit -qm dotfiles';
    await sh(`git init -q; mkdir .kube .talos; echo 'clusters: []' >.kube/config; echo 'contexts: {}' >.talos/config`);
    await sh(commit);
    await sh('ichor cluster credentials --merge', 4);
    await sh('ichor cluster rotate --only talos --compromised --yes --settle 1s', 5);

    const refusal = await sh(merge, 4);

    expect(refusal).toMatch(/git tracks \S+\.talos\/config, \S+\.kube\/config/);
    await sh('git diff --exit-code --stat; test -e lab/talosconfig.new');
    await sh(`${/Run: (git .*)/.exec(refusal)?.[1]}; git commit -qm untrack; ${merge}`);
    expect(await sh('git add -A; git ls-files .kube/config .talos/config')).toBe('');
    expect(await sh(`${commit}; ichor cluster status --check`, 11)).toMatch(/git tracks .*\.talos.*\.kube/);
  });
});
