import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { machineSecrets } from '../../builders/terraform.ts';
import { aCluster, exited } from '../../simulation/sample/cli-cluster.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';
import { aSopsUser } from '../../support/sops.ts';

const owner = await aSopsUser();
const dotted = (tree) => ({ 'trustdinfo.token': tree.trustdinfo.token });

/** The file's name, whether SOPS encrypts it, the format, and its content for a bundle. */
const FILES = [
  ['vars.json', true, 'terraform-json', (text) => ({ token: 'mine', machine_secrets: machineSecrets(text) })],
  ["it's.json", false, 'terraform-json', (text) => ({ token: 'mine', prod: { talos: machineSecrets(text) } })],
  ['bare.yaml', true, 'terraform-json', machineSecrets],
  ['more.json', false, 'terraform-json', (text) => ({ ...machineSecrets(text), token: 'mine' })],
  ['bundle.yaml', true, 'changed-fields', (text) => parse(text)],
  ['fields.json', true, 'changed-fields', (text) => dotted(parse(text))],
  ['vault.json', false, 'changed-fields', (text) => ({ ...dotted(parse(text)), token: 'mine' })],
] as const;

describeReal('an export over a file of its owner', { programs: ['sops', 'age', 'jq'] }, () => {
  it('is refused with a pipe that changes only the secrets, and nothing if the export fails', async () => {
    const { ichor, path, read } = await aCluster(1, {}, { env: owner.env });
    const sh = (line: string, ...words: string[]) =>
      output('sh', ['-c', line, ...words], { cwd: path, env: owner.env });
    const before = read('secrets.yaml');
    exited(await ichor('cluster rotate --only talos-token --yes --follow --settle 1s'));

    for (const [name, isSops, format, content] of FILES) {
      writeFileSync(join(path, name), JSON.stringify(content(before)));
      if (isSops) await sh(`sops encrypt -i --age ${owner.recipient} "$0"`, name);
      const stored = read(name);
      const run = await ichor(`cluster bundle-export --format ${format} --to ${name} --force`);
      exited(run, 'refused');
      const pipe = run.stderr.trim().split('\n').at(-1);
      await sh(`ichor() { return 4; }; ${pipe}; true`);
      expect(read(name), pipe).toBe(stored);

      writeFileSync(join(path, 'piped'), exited(await ichor(/ichor (.*?) \|/.exec(pipe)[1])));
      await sh(`ichor() { cat piped; }; ${pipe}`);

      const updated = isSops ? await sh('sops decrypt "$0"', name) : read(name);
      expect(parse(updated), pipe).toEqual(content(read('secrets.yaml')));
      expect(read(name).includes(parse(read('secrets.yaml')).trustdinfo.token)).toBe(!isSops);
    }
  });
});
