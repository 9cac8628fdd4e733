import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { extractBundle, secretsFingerprint } from '../../../pkg/bundle/index.ts';
import { aBundleDocument } from '../../builders/bundle.ts';
import { aMachineConfig, someMaterial } from '../../builders/machine-config.ts';
import { aCaCluster } from '../../simulation/sample/ca-cluster.ts';
import { exited } from '../../simulation/sample/cli-cluster.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';
import { aSopsUser } from '../../support/sops.ts';

const { env, recipient } = await aSopsUser();
const GUIDE = readFileSync(new URL('../../../docs/guides/sops-and-terraform.md', import.meta.url), 'utf8');
const keysIn = (text: string) => text.match(/(?:key|secret|token): \S+/g);

async function aCheckout() {
  const cluster = await aCaCluster(1, {}, { env });
  return { ...cluster, sh: (line: string) => output('sh', ['-ec', line], { cwd: cluster.path, env }) };
}

describeReal('a SOPS file with a name that Ichor does not use', { programs: ['sops'] }, () => {
  it('is named in the summary, and gets the new keys from the command in the guide', async () => {
    const { run, sh, read } = await aCheckout();
    await sh(`sops encrypt --age ${recipient} secrets.yaml > secrets.enc.yaml`);
    const before = keysIn(read('secrets.yaml'));

    const said = exited(await run('cluster rotate --only talos-token --yes'));
    await sh(/SOPS_EDITOR=.*/.exec(GUIDE)[0]);

    expect(said).toMatch(/Now stale.*secrets\.enc\.yaml/);
    expect(keysIn(read('secrets.yaml'))).not.toEqual(before);
    expect(keysIn(await sh('sops decrypt secrets.enc.yaml'))).toEqual(keysIn(read('secrets.yaml')));
  });

  it('is imported by the command in the error of a directory without a bundle', async () => {
    const { run, sh, read } = await aCheckout();
    await sh(`sops encrypt --age ${recipient} secrets.yaml > secrets.enc.yaml; rm secrets.yaml`);

    const { stderr } = await run('cluster rotate --only talos-token --yes');
    exited(await run(/To use it, run: ichor (.*)/.exec(stderr)[1]));

    expect(read('ichor/secrets.yaml')).toContain(recipient);
  });

  it('yields the bundle of a machine config with several documents, still encrypted', async () => {
    const { sh, path } = await aCheckout();
    const { bundle } = await aBundleDocument();
    const encryption = { ...(await someMaterial()).encryption, secret: bundle.secretboxEncryptionSecret };
    const config = aMachineConfig({ shape: 'typed', material: { ...bundle, encryption } });
    writeFileSync(join(path, 'cp.yaml'), config.replaceAll('c2VjcmV0', `${'QUFB'.repeat(10)}QUE=`));
    const extract = async () => (await extractBundle(readFileSync(join(path, 'cp.yaml')), { path, env })).document;
    const plain = await extract();
    await sh(`sops encrypt --age ${recipient} -i cp.yaml`);

    const sealed = await extract();

    expect(config).toContain('\n---\n');
    expect(secretsFingerprint(sealed.bundle)).toBe(secretsFingerprint(plain.bundle));
    expect(Buffer.from(await sealed.write()).toString()).toContain(recipient);
  });
});
