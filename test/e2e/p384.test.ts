import { join } from 'node:path';
import { expect, it } from 'vitest';
import { describeReal } from '../support/real.ts';
import { checkOutRelease } from '../support/released-ichor.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { anEcCa, generatedBundle, withCas } from './foreign-cas.ts';
import { startIchor, untilAudit } from './ichor-process.ts';
import {
  abortAndExpectRestored,
  bundleOf,
  keyTypesIn,
  ownersFile,
  p384Site,
  rotateAll,
  UNATTENDED,
} from './key-type-steps.ts';

// These tests run in order.
describeReal('a 3+1 cluster with P-384 CAs', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  const given = p384Site('1.14', 'p384');

  it('has its nine secrets replaced with keys of the same types', { timeout: 2_100_000 }, async () => {
    await rotateAll(given());

    expect(keyTypesIn(await bundleOf(given()))).toEqual(Array(4).fill('secp384r1'));
  });

  it('is restored by an abort, after a bundle whose etcd CA Go cannot parse', { timeout: 1_200_000 }, async () => {
    const site = given();
    const { cluster, directory, run } = site;
    const [old, etcd] = [await bundleOf(site), await anEcCa('prime256v1', 'explicit')];
    const source = await ownersFile(site, 'next.yaml', withCas(await generatedBundle(), { etcd }));
    const rotate = `cluster rotate --to ${source} ${UNATTENDED}`;
    const refused = site.start(rotate);
    expect(await refused.ended).not.toBe(0);
    expect(refused.output()).toContain('certs.etcd');

    // The last release whose plan accepts this CA starts the rotation.
    await using release = await checkOutRelease('e077bdcd');
    const program = join(release.path, 'dist/ichor.js');
    const started = startIchor([...rotate.split(' '), '--dir', directory.path], { home: directory.path, program });
    using _kill = { [Symbol.dispose]: () => started.kill9() };
    const since = new Date().toISOString();
    const isApplied = ({ time, effect, phase }) => time > since && effect === 'apply-config' && phase === 'after';
    expect(await untilAudit(directory.path, started, 0, isApplied), started.output()).toBeDefined();
    const etcdErrors = async () =>
      (
        await Promise.all(
          cluster.controlPlanes.map(({ address: node }) => cluster.talosctl(['etcd', 'status'], { node })),
        )
      )
        .filter(({ code }) => code !== 0)
        .map(({ stderr }) => stderr);
    await expect.poll(etcdErrors, { interval: 2_000 }).toEqual([expect.stringContaining('invalid ECDSA parameters')]);
    started.kill9();
    await started.ended;
    expect(await run('cluster status')).not.toMatch(/\bis healthy\b/);

    await abortAndExpectRestored(site, old, etcd.crt);
  });
});
