import { appendFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { expect, it } from 'vitest';
import { createEnvelope } from '../../../pkg/bundle/index.ts';
import { machineSecrets } from '../../builders/terraform.ts';
import { aCluster, exited } from './cli-cluster.ts';

const RECIPIENT = '--recipient age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';
const FORCE = 'cluster bundle-export --to out --force';
const SOPS = 'sops:\n  mac: ENC[AES256_GCM,data:AA==,type:str]\n';

it('--force erases no field that an export does not write', async () => {
  const { ichor, path, read } = await aCluster(1);
  const bundle = read('secrets.yaml');
  const variables = JSON.stringify({ api_token: 'only-copy', machine_secrets: machineSecrets(bundle) });
  const files = [
    [variables, 'api_token, machine_secrets'],
    [Buffer.from(`\uFEFF${variables}`, 'utf16le'), 'api_token, machine_secrets'],
    [variables.slice(0, 200), 'api_token, machine_secrets'],
    [JSON.stringify({ machine_secrets: machineSecrets(bundle) }), 'machine_secrets'],
    [`${bundle}backup_password: only-copy\n`, 'backup_password'],
    [`${bundle}---\nnodes: [cp1]\n`, 'nodes'],
    ['api_token = "only-copy"\n', 'api_token'],
    ['export API_TOKEN=only-copy\n', 'API_TOKEN'],
    [`api_token: ENC[AES256_GCM,data:AA==,type:str]\n${SOPS}`, 'api_token'],
  ];

  for (const [content, names] of files) {
    writeFileSync(join(path, 'out'), content);
    for (const options of ['', ` ${RECIPIENT}`, ' --format terraform-json']) {
      const run = await ichor(FORCE + options);

      exited(run, 'refused');
      expect(run.stderr).toContain(`has fields that this export would erase (${names})\nChoose another file.`);
      expect(run.stderr.includes('--to -')).toBe(options.includes('terraform-json'));
      expect(run.stderr).not.toContain('only-copy');
      expect(read('out')).toBe(String(content));
    }
  }
});

it('--force changes neither the tool that a file is encrypted with, nor whether it is encrypted', async () => {
  const { ichor, path, read } = await aCluster(1);
  const files = [
    `trustdinfo:\n  token: ENC[AES256_GCM,data:AA==,type:str]\n${SOPS}`,
    '$ANSIBLE_VAULT;1.1;AES256\n6162\n',
    '-----BEGIN PGP MESSAGE-----\n\nYWJj\n-----END PGP MESSAGE-----\n',
    'Salted__\0\x01',
  ];

  for (const content of files) {
    writeFileSync(join(path, 'out'), content);
    for (const options of ['', ' --format terraform', ` ${RECIPIENT}`]) {
      const run = await ichor(FORCE + options);

      exited(run, 'refused');
      expect(run.stderr).toMatch(/is encrypted.*, and this export is .*\nChoose another file\. [^|]*$/);
      expect(read('out')).toBe(content);
    }
  }
  writeFileSync(join(path, 'out'), read('secrets.yaml'));
  expect((await ichor(`${FORCE} ${RECIPIENT}`)).stderr).toContain(
    'is plain text, and this export is encrypted with age',
  );
  expect(read('out')).toBe(read('secrets.yaml'));
});

it('--force replaces an age file only for the same recipients', async () => {
  const { ichor, path, read } = await aCluster(1);
  const identity = await generateIdentity();
  const recipient = await identityToRecipient(identity);
  const mine = `--recipient ${recipient}`;
  writeFileSync(join(path, 'key.txt'), identity);
  exited(await ichor(`${FORCE} ${RECIPIENT}`));
  exited(await ichor(`${FORCE} ${RECIPIENT}`));
  const before = read('out');

  for (const options of ['', ` ${mine}`, ` ${mine},${RECIPIENT.split(' ')[1]}`]) {
    const run = await ichor(FORCE + options);

    exited(run, 'refused');
    expect(run.stderr).toContain('\nName all its recipients with --recipient, or choose another file.');
    expect(read('out')).toBe(before);
  }
  // A file from age itself has no label, so only an identity can tell its recipient from another.
  const envelope = createEnvelope({ recipients: [recipient] }, { armored: true });
  writeFileSync(join(path, 'out'), await envelope.seal(Buffer.from(read('secrets.yaml')), 'out'));
  exited(await ichor(`${FORCE} ${RECIPIENT} --identity key.txt`), 'refused');
  exited(await ichor(`${FORCE} ${mine} --identity key.txt`));
});

it.each(['', ` ${RECIPIENT}`])('changed-fields replaces no whole bundle, only its own format%s', async (options) => {
  const { ichor, read } = await aCluster(1);
  const partial = `cluster bundle-export --force --format changed-fields${options} --to`;
  exited(await ichor(FORCE + options));
  exited(await ichor('cluster rotate --only talos-token --yes --follow --settle 1s'));
  const before = read('out');

  const run = await ichor(`${partial} out`);

  exited(run, 'refused');
  expect(run.stderr).toContain('may hold a whole bundle');
  expect(read('out')).toBe(before);
  exited(await ichor(`${partial} part`));
  exited(await ichor(`${partial} part`));
});

it("--force replaces an export that has the bundle's own extra fields, or that was cut short", async () => {
  const { ichor, path, read } = await aCluster(1);
  appendFileSync(join(path, 'secrets.yaml'), 'owner: platform\n');
  exited(await ichor(FORCE));
  exited(await ichor(FORCE));
  exited(await ichor(`${FORCE} --format talosctl`), 'refused');

  writeFileSync(join(path, 'out'), read('out').slice(0, read('out').indexOf('trustdinfo') + 5));
  exited(await ichor(FORCE));

  expect(read('out')).toContain('owner: platform');
  expect(readdirSync(path).filter((name) => name.startsWith('out.kept-'))).toHaveLength(1);
});

it('changed-fields names the values that a document takes as PEM, and keeps a pipe clean', async () => {
  const { ichor } = await aCluster(1);
  const exporting = 'cluster bundle-export --format changed-fields --to';
  exited(await ichor('cluster rotate --only talos-token --yes --follow --settle 1s'));
  expect((await ichor(`${exporting} -`)).stderr).not.toContain('PEM');

  exited(await ichor('cluster rotate --only kubernetes-aggregator --yes --follow --settle 1s'));
  const piped = await ichor(`${exporting} -`);

  const note = 'base64 -d: certs.k8saggregator.crt and certs.k8saggregator.key for KubeAggregatorCAConfig\n';
  expect(piped.stderr).toContain(note);
  expect(atob(JSON.parse(piped.stdout)['certs.k8saggregator.crt'])).toContain('BEGIN CERTIFICATE');
  expect(exited(await ichor(`${exporting} out`))).toContain(note);
});
