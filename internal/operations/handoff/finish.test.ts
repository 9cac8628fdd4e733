import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'vitest';
import { exportFingerprint } from '../../../pkg/bundle/index.ts';
import { fromKubeconfig } from '../../../pkg/kube/index.ts';
import { parseTalosconfig } from '../../../pkg/talos/index.ts';
import { namesWithBackups } from '../../../test/builders/backups.ts';
import { aBundleDocument, aNewCa } from '../../../test/builders/bundle.ts';
import { MADE_AT } from '../../../test/builders/certificates.ts';
import { aClusterFolder } from '../../../test/builders/cli.ts';
import { aKubeconfig } from '../../../test/builders/kubeconfig.ts';
import { createManualClock } from '../../../test/builders/manual-clock.ts';
import { aTalosconfig } from '../../../test/builders/talosconfig.ts';
import { openEmbeddedStore } from '../../store/index.ts';
import type { ClusterView } from '../cluster-view.ts';
import { credentialFiles } from './credential-files.ts';
import { finishCredentials, settleLeftovers } from './finish.ts';

const DAY_MS = 86_400_000;

/** A cluster with one control plane, which issues kubeconfigs signed by this CA. */
async function aView(now: number): Promise<ClusterView> {
  const { bundle } = await aBundleDocument();
  const plane = { name: 'cp1', address: '10.0.0.1', role: 'controlplane', node: undefined } as const;
  return {
    controlPlanes: async () => [plane],
    machines: async () => [plane],
    clusterName: async () => 'home',
    issueKubeconfig: () => aKubeconfig(bundle.kubernetes, now),
  } as unknown as ClusterView;
}

async function finish(directory: string, now: number, makeKubeconfig = true): Promise<string[]> {
  return finishCredentials({
    ...(await open(directory)),
    view: await aView(now),
    clock: createManualClock(now),
    makeKubeconfig,
    onWaiting: () => assert.fail(),
  });
}

async function open(directory: string) {
  return { store: await openEmbeddedStore({ directory }), files: credentialFiles(directory) };
}

describe('finishCredentials, which updates the talosconfig and kubeconfig at the end of a rotation', () => {
  it('leaves credentials unchanged if they are valid for more than 30 days', async () => {
    using folder = aClusterFolder();
    const { bundle } = await aBundleDocument();
    const texts = {
      talosconfig: await aTalosconfig(bundle.talos, MADE_AT, { validityMs: 31 * DAY_MS }),
      kubeconfig: (await aKubeconfig(bundle.kubernetes, MADE_AT, { validityMs: 31 * DAY_MS })).expose(),
    };
    const files = credentialFiles(folder.path);
    await files.write(texts);

    const said = await finish(folder.path, MADE_AT);

    assert.deepEqual(said, []);
    assert.deepEqual(await files.read(), texts);
  });

  it('renews an expired admin certificate from secrets.yaml, reports it, and changes no CA', async () => {
    using folder = aClusterFolder();
    const { bundle } = await aBundleDocument();
    const files = credentialFiles(folder.path);
    await files.write({ talosconfig: await aTalosconfig(bundle.talos, MADE_AT, { validityMs: DAY_MS }) });
    const now = MADE_AT + 2 * DAY_MS;

    const said = await finish(folder.path, now, false);

    assert.deepEqual(said, [
      `Issued an admin certificate for context "home" in ${folder.path}/talosconfig (it expired at 2026-12-01T00:53:20.000Z), valid until 2027-12-02T00:53:20.000Z`,
    ]);
    const store = await openEmbeddedStore({ directory: folder.path });
    assert.equal(exportFingerprint((await store.readBundle()).bundle), exportFingerprint(bundle));
    assert.deepEqual(await store.listOperations(), []);
    const { talosconfig = '' } = await files.read();
    assert.equal(
      parseTalosconfig(talosconfig, 'talosconfig').contexts.home?.credentials?.certificate.notAfter,
      now + 365 * DAY_MS,
    );
  });

  it('renews only the rotated cluster’s talosconfig context, even if the current context is for a different cluster', async () => {
    using folder = aClusterFolder();
    const { bundle } = await aBundleDocument();
    const files = credentialFiles(folder.path);
    const staging = `# Both clusters\n${await aTalosconfig(await aNewCa('talos'), MADE_AT, { name: 'staging', endpoints: ['staging.example'] })}`;
    const expiring = await aTalosconfig(bundle.talos, MADE_AT, { validityMs: DAY_MS });
    await files.write({ talosconfig: staging + expiring.slice(expiring.indexOf('    home:')) });

    await finish(folder.path, MADE_AT, false);

    const { talosconfig = '' } = await files.read();
    assert.ok(talosconfig.startsWith(staging));
    const renewed = parseTalosconfig(talosconfig, 'talosconfig').contexts.home?.credentials;
    assert.equal(renewed?.certificate.notAfter, MADE_AT + 365 * DAY_MS);
    assert.deepEqual(await (await openEmbeddedStore({ directory: folder.path })).endpoints(), ['10.0.0.1']);
  });

  it('does not overwrite a talosconfig context from an unknown CA, even if it has the rotated cluster’s name and address', async () => {
    using folder = aClusterFolder();
    const files = credentialFiles(folder.path);
    const other = await aTalosconfig(await aNewCa('talos'), MADE_AT);
    await files.write({ talosconfig: other });

    await finish(folder.path, MADE_AT, false);

    assert.ok((await files.read()).talosconfig?.startsWith(other.replace('context: home', 'context: home-1')));
  });

  it('recreates a missing talosconfig and kubeconfig', async () => {
    using folder = aClusterFolder();
    const files = credentialFiles(folder.path);

    const said = await finish(folder.path, MADE_AT);

    assert.deepEqual(said, [
      `Issued an admin certificate for context "home" in ${folder.path}/talosconfig (there was none), valid until 2027-11-30T00:53:20.000Z`,
      `Issued an admin certificate for context "admin@home" in ${folder.path}/kubeconfig (there was none)`,
    ]);
    const { talosconfig = '' } = await files.read();
    const { context, contexts } = parseTalosconfig(talosconfig, 'talosconfig');
    assert.deepEqual([context, contexts.home?.endpoints], ['home', ['10.0.0.1']]);
  });

  it('removes the old CA from a talosconfig that still trusts the old and the new CA', async () => {
    using folder = aClusterFolder();
    const { bundle } = await aBundleDocument();
    const old = await aNewCa('talos');
    const files = credentialFiles(folder.path);
    const config = parseTalosconfig(await aTalosconfig(bundle.talos, MADE_AT), 'talosconfig');
    const context = config.contexts.home;
    assert.ok(context !== undefined);
    const { writeTalosconfig } = await import('../../../pkg/talos/index.ts');
    await files.write({
      talosconfig: writeTalosconfig({
        ...config,
        contexts: { home: { ...context, trust: [old.certificate, bundle.talos.certificate] } },
      }),
    });
    writeFileSync(join(folder.path, 'talosconfig.old'), 'before');

    const said = await finish(folder.path, MADE_AT, false);

    assert.deepEqual(said, [`Removed the old CA from ${folder.path}/talosconfig`]);
    const after = parseTalosconfig((await files.read()).talosconfig ?? '', 'talosconfig').contexts.home;
    assert.deepEqual(
      after?.trust.map((ca) => ca.fingerprint),
      [bundle.talos.certificate.fingerprint],
    );
    assert.equal(after?.credentials?.certificate.fingerprint, context.credentials?.certificate.fingerprint);
    assert.deepEqual(namesWithBackups(folder.path), ['secrets.yaml', 'talosconfig', 'talosconfig.backup']);
  });

  it('reissues a kubeconfig that still trusts the old CA, and reports the change', async () => {
    using folder = aClusterFolder();
    const { bundle } = await aBundleDocument();
    const alsoTrusted = [await aNewCa('kubernetes')];
    await credentialFiles(folder.path).write({
      talosconfig: await aTalosconfig(bundle.talos, MADE_AT),
      kubeconfig: (await aKubeconfig(bundle.kubernetes, MADE_AT, { alsoTrusted })).expose(),
    });

    assert.deepEqual(await finish(folder.path, MADE_AT), [
      `Issued an admin certificate for context "admin@home" in ${folder.path}/kubeconfig (it still trusted the old CA)`,
    ]);
  });

  it('adds and selects a new context if the kubeconfig trusts only an unknown CA', async () => {
    using folder = aClusterFolder();
    const { bundle } = await aBundleDocument();
    const files = credentialFiles(folder.path);
    await files.write({
      talosconfig: await aTalosconfig(bundle.talos, MADE_AT),
      kubeconfig: (await aKubeconfig(await aNewCa('kubernetes'), MADE_AT)).expose(),
    });

    const said = await finish(folder.path, MADE_AT);

    assert.deepEqual(said, [
      `Issued an admin certificate for context "admin@home-1" in ${folder.path}/kubeconfig (there was none)`,
    ]);
    const { trust } = await fromKubeconfig((await files.read()).kubeconfig ?? '');
    assert.deepEqual(
      trust.map((ca) => ca.fingerprint),
      [bundle.kubernetes.certificate.fingerprint],
    );
  });
});

describe('settleLeftovers, which cleans up the hand-off files of an operation that has ended', () => {
  it('restores the previous credentials after an aborted rotation', async () => {
    using folder = aClusterFolder();
    const { bundle } = await aBundleDocument();
    const before = await aTalosconfig(bundle.talos, MADE_AT);
    const files = credentialFiles(folder.path);
    await files.write({ talosconfig: before });
    await files.offer({
      talosconfig: await aTalosconfig(await aNewCa('talos'), MADE_AT),
      kubeconfig: (await aKubeconfig(await aNewCa('kubernetes'), MADE_AT)).expose(),
    });
    await files.take();

    const said = await settleLeftovers(await open(folder.path), MADE_AT);

    assert.match(said ?? '', /^restored the credentials from before the aborted rotation\. .* with --merge again$/);
    assert.equal((await files.read()).talosconfig, before);
  });

  it('moves the previous credentials to a backup after a completed rotation', async () => {
    using folder = aClusterFolder();
    const { bundle } = await aBundleDocument();
    const files = credentialFiles(folder.path);
    const taken = await aTalosconfig(bundle.talos, MADE_AT);
    await files.write({ talosconfig: taken });
    writeFileSync(join(folder.path, 'talosconfig.old'), await aTalosconfig(await aNewCa('talos'), MADE_AT));

    const said = await settleLeftovers(await open(folder.path), MADE_AT);

    assert.equal(said, 'moved the previous credentials to *.backup-*');
    assert.equal((await files.read()).talosconfig, taken);
    assert.deepEqual(namesWithBackups(folder.path), ['secrets.yaml', 'talosconfig', 'talosconfig.backup']);
  });

  it('keeps a talosconfig.old that the user created as a backup, even if the file is not valid YAML', async () => {
    using folder = aClusterFolder();
    const files = credentialFiles(folder.path);
    await files.write({ talosconfig: await aTalosconfig((await aBundleDocument()).bundle.talos, MADE_AT) });
    writeFileSync(join(folder.path, 'talosconfig.old'), '{{ not YAML');

    await settleLeftovers({ store: await openEmbeddedStore({ directory: folder.path }), files }, MADE_AT);

    assert.deepEqual(namesWithBackups(folder.path), ['secrets.yaml', 'talosconfig', 'talosconfig.backup']);
  });

  it('does nothing if there are no leftover files', async () => {
    using folder = aClusterFolder();

    assert.equal(await settleLeftovers(await open(folder.path), MADE_AT), undefined);
  });
});
