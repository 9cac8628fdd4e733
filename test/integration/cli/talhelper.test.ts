import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { bundleFields, bundlePartsOf, CA_TARGETS } from '../../../pkg/bundle/index.ts';
import { keysIn } from '../../e2e/key-scan.ts';
import { folderOf } from '../../support/folder.ts';
import { installIchor } from '../../support/installed-ichor.ts';
import { describeReal } from '../../support/real.ts';
import { output, run } from '../../support/run.ts';
import { aSopsUser } from '../../support/sops.ts';
import { toolPath } from '../../tools/tools.ts';

const ROTATE = `ichor cluster rotate-ca --dir talos --ca ${CA_TARGETS.join(',')} --yes --settle 1s`;

/** Stages everything, and lists the staged files that hold PEM, plain or in base64. */
const STAGED_KEYS = "git add -A && { git grep --cached -lE 'LS0tLS1CRUdJTi|PRIVATE KEY' || test $? = 1; }";

function caKeysOf(bundle: string): string[] {
  return ['os', 'k8s', 'etcd', 'k8saggregator'].map((name) => atob(parse(bundle).certs[name].key));
}

describeReal('a talhelper repository', { tools: ['talosctl'], programs: ['sops', 'git', 'npm'] }, () => {
  it('is rotated in place by an installed ichor, with no plain CA key on disk or in git', async () => {
    await using installed = await installIchor();
    await using home = await folderOf({});
    const [operator, colleague] = [await aSopsUser(), await aSopsUser()];
    const cwd = join(home.path, 'repository');
    const env = {
      ...operator.env,
      PATH: installed.path,
      HOME: home.path,
      TALOSCTL: toolPath('talosctl'),
      TALOSCONFIG: undefined,
    };
    const sh = (script: string, user = operator) =>
      output('sh', ['-ec', script], { cwd, env: { ...env, SOPS_AGE_KEY: user.env.SOPS_AGE_KEY } });
    mkdirSync(join(cwd, 'talos', 'clusterconfig'), { recursive: true });
    const rules = `creation_rules:\n  - path_regex: talsecret\n    age: ${operator.recipient},${colleague.recipient}\n`;
    writeFileSync(join(cwd, '.sops.yaml'), rules);
    await sh('ichor lab up ../lab --control-planes 1 --workers 1 --boot-seconds 0.5');
    await using _lab = { [Symbol.asyncDispose]: async () => void (await sh('ichor lab down ../lab')) };
    await sh(`git init
      sops encrypt --filename-override talsecret.sops.yaml ../lab/secrets.yaml > talos/talsecret.sops.yaml
      chmod 644 talos/talsecret.sops.yaml
      cp ../lab/talosconfig talos/clusterconfig/
      echo talosconfig > talos/clusterconfig/.gitignore
      echo 'clusterName: lab' > talos/talconfig.yaml
      git add -A`);
    const before = await sh('sops decrypt talos/talsecret.sops.yaml');

    const atHandoff = await run('sh', ['-c', ROTATE], { cwd, env });
    expect(atHandoff.code, atHandoff.stdout + atHandoff.stderr).toBe(5);
    expect(readdirSync(join(cwd, 'talos'))).toContain('rotation.yaml');
    expect(await sh(STAGED_KEYS)).toBe('');
    const keysAtHandoff = keysIn(cwd);
    expect(await sh(`${ROTATE} --follow`, colleague)).toContain('Commit and push');

    const after = await sh('sops decrypt talos/talsecret.sops.yaml');
    expect(await sh('sops decrypt talos/talsecret.sops.yaml', colleague)).toBe(after);
    const caKeys = [...caKeysOf(before), ...caKeysOf(after)];
    expect(new Set(caKeys).size).toBe(8);
    expect([...keysAtHandoff, ...keysIn(cwd)].filter((key) => caKeys.includes(key))).toEqual([]);
    expect(await sh(STAGED_KEYS)).toBe('');
    expect(statSync(join(cwd, 'talos', 'talsecret.sops.yaml')).mode & 0o777).toBe(0o644);

    const talosconfig = join(cwd, 'talos', 'clusterconfig', 'talosconfig');
    const [node] = parse(readFileSync(talosconfig, 'utf8')).contexts.lab.endpoints;
    const running = await sh(
      `"$TALOSCTL" --talosconfig ${talosconfig} -n ${node} get machineconfig v1alpha1 -o 'jsonpath={.spec}'`,
    );
    const generated = await sh(`sops decrypt talos/talsecret.sops.yaml |
      "$TALOSCTL" gen config lab https://${node}:6443 --with-secrets /dev/stdin --output-types controlplane --output -`);
    expect(bundleFields(bundlePartsOf(generated, 'generated'))).toEqual(
      bundleFields(bundlePartsOf(running, 'running')),
    );
    expect(JSON.parse(await sh('ichor cluster status --dir talos --check -o json')).failedChecks).toEqual([]);
  }, 900_000);
});
