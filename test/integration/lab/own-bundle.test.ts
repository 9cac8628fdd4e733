import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { secretsInBundle, secretsInConfig } from '../../../internal/engine/leaks/held.ts';
import { startLab } from '../../../internal/lab/index.ts';
import { aFolder } from '../../builders/cli.ts';
import { aNewBundle, bundleText, withIntermediates } from '../../builders/own-bundle.ts';
import { aTerraformState } from '../../builders/terraform.ts';
import { describeReal } from '../../support/real.ts';
import { runIchor } from '../../support/real-cli.ts';
import { output } from '../../support/run.ts';
import { aSopsUser } from '../../support/sops.ts';

const ROTATE = 'cluster rotate --yes --follow --settle 1s';

async function aLab() {
  const home = aFolder();
  const size = { controlPlanes: 1, workers: 1 };
  const lab = await startLab({ directory: home.path, ...size, talosVersion: '1.14.1', bootSeconds: 0.5 });
  onTestFinished(async () => {
    await lab.close();
    home[Symbol.dispose]();
  });
  const ichor = async (line, options) => (await runIchor(line, { directory: home.path, ...options })).stdout;
  async function expectOn(bundle) {
    const sorted = (secrets) => secrets.map(({ target, fingerprint }) => `${target} ${fingerprint}`).sort();
    expect(sorted(secretsInConfig(lab.world.planes()[0].config, 'cp1'))).toEqual(sorted(secretsInBundle(bundle)));
    await ichor('cluster status --check');
  }
  return { ichor, expectOn, path: (name) => join(home.path, name) };
}

describeReal('ichor cluster rotate --to on a lab', { programs: ['sops'] }, () => {
  it('rotates to a SOPS-encrypted bundle after a leak, and does not change that file', async () => {
    const { ichor, expectOn, path } = await aLab();
    const [next, user] = [await aNewBundle(), await aSopsUser()];
    const encrypt = ['encrypt', '--age', user.recipient, '--filename-override', 'next.sops.yaml'];
    const encrypted = await output('sops', encrypt, { input: bundleText(next) });
    writeFileSync(path('next.sops.yaml'), encrypted);
    vi.stubEnv('SOPS_AGE_KEY', user.env.SOPS_AGE_KEY);
    onTestFinished(() => vi.unstubAllEnvs());

    await ichor(`${ROTATE} --to next.sops.yaml --compromised`, { env: user.env });

    await expectOn(next);
    expect(readFileSync(path('next.sops.yaml'), 'utf8')).toBe(encrypted);
  });

  it('picks the new bundle from a piped Terraform state that also holds the old one, even after a partial rotation', async () => {
    const { ichor, expectOn, path } = await aLab();
    const next = await aNewBundle();
    const stdin = aTerraformState({ old: readFileSync(path('secrets.yaml'), 'utf8'), next: bundleText(next) });

    expect(await ichor(`${ROTATE} --to - --only talos`, { stdin })).toContain('talos_machine_secrets.this["next"]');
    await ichor(`${ROTATE} --to -`, { stdin });

    await expectOn(next);
  });

  it('rotates to intermediate CAs, and then from them to newly generated CAs and a new encryption key', async () => {
    const { ichor, expectOn, path } = await aLab();
    const next = await withIntermediates(await aNewBundle());
    writeFileSync(path('next.yaml'), bundleText(next));

    expect(await ichor(`${ROTATE} --to next.yaml`)).toContain('Pods get the Kubernetes CA without its root');
    await expectOn(next);

    await ichor(`${ROTATE} --only talos,kubernetes,etcd,etcd-encryption`);
    await ichor('cluster status --check');
  });
});
