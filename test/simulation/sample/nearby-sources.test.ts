import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { aTerraformState, machineSecrets } from '../../builders/terraform.ts';
import { aCaCluster } from './ca-cluster.ts';
import { exited } from './cli-cluster.ts';

const sops = (text: string) => `${text}sops:\n  mac: a\n`.replaceAll(/: \S+/g, ': ENC[AES256_GCM,data:AAAA]');

/** Imports from the cluster in a work tree whose only copy of the bundle is one file. */
async function importBeside(name: string, content: (bundle: string) => string) {
  const { path, read, run } = await aCaCluster(1);
  const files = { '.git/HEAD': '', 'talos/talosconfig': read('talosconfig'), [name]: content(read('secrets.yaml')) };
  rmSync(join(path, 'secrets.yaml'));
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(path, file)), { recursive: true });
    writeFileSync(join(path, file), text, { mode: 0o600 });
  }
  const said = exited(await run('cluster import --talosconfig talosconfig --dir new'));
  return { run, warnings: said.match(/^warning: .*/gm) ?? [] };
}

it.each([
  ['talos/secrets.yaml', String, /is this cluster's bundle.*status --dir \S+talos$/],
  ['infra/terraform.tfstate', (prod) => aTerraformState({ prod }), /is this cluster's Terraform state.*--secrets/],
  ['infra/talos.json', (prod) => JSON.stringify(machineSecrets(prod)), /is this cluster's Terraform JSON.*--secrets/],
])('an import from the cluster names %s, with a command that works', async (name, content, warning) => {
  const { run, warnings } = await importBeside(name, content);

  expect(warnings).toEqual([expect.stringMatching(warning)]);
  exited(await run(/run: ichor (.*)/.exec(warnings[0])[1]));
});

it.each([
  ['talos/secrets.sops.yaml', sops, [expect.stringMatching(/may be this cluster's bundle.*--dir \S+talos$/)]],
  ['talos/archive/secrets-0123456789ab.sops.yaml', sops, []],
  ['talos/outdated.yaml', (text) => text.replace(/(bootstraptoken: )\w{6}/, '$1aaaaaa'), []],
])('an import from the cluster names %s only if it may be the current bundle', async (name, content, expected) => {
  expect((await importBeside(name, content)).warnings).toEqual(expected);
});
