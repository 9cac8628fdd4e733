import { expect, it } from 'vitest';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { anEcCa, anMlDsaCa, withCas } from './foreign-cas.ts';
import { bundleOf, keyTypesIn, ownersFile, p384Site, rotateAll, UNATTENDED } from './key-type-steps.ts';

// Talos 1.14.1 with the changes of test/tools/talos-ml-dsa.ts. These tests run in order.
describeReal('a 3+1 cluster whose Talos has ML-DSA', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  const given = p384Site('1.14-ml-dsa', 'mldsa');

  async function rotateTo(os) {
    const source = await ownersFile(given(), 'next.yaml', withCas(await bundleOf(given()), { os }));
    return `cluster rotate --only talos --to ${source} ${UNATTENDED}`;
  }

  it('moves to an ML-DSA Talos CA', { timeout: 900_000 }, async () => {
    await given().run(await rotateTo(await anMlDsaCa()));
    await given().directory.handBack();

    expect(keyTypesIn(await bundleOf(given()))).toEqual(['ml-dsa-65', ...Array(3).fill('secp384r1')]);
    await given().cluster.healthy();
  });

  it("is imported from a control plane's config, and passes the first checks of the lane", {
    timeout: 300_000,
  }, async () => {
    const { cluster, files, run } = given();
    const saved = succeeded('get', await cluster.talosctl(['get', 'machineconfig', 'v1alpha1', '-o', 'yaml']));
    const config = await ownersFile(given(), 'config.yaml', saved);

    await run(`cluster import --dir ${files}/imported --talosconfig ${cluster.talosconfigFile} --secrets ${config}`);

    expect(await run(`cluster status --dir ${files}/imported`)).toContain('ml-dsa-65');
    await run('cluster verify --only before --yes');
  });

  it('has its nine secrets replaced with keys of the same types', { timeout: 2_100_000 }, async () => {
    await rotateAll(given());

    expect(keyTypesIn(await bundleOf(given()))[0]).toBe('ml-dsa-65');
  });

  it('moves back to P-384', { timeout: 900_000 }, async () => {
    await given().run(await rotateTo(await anEcCa('secp384r1')));
    await given().directory.handBack();

    expect(keyTypesIn(await bundleOf(given()))).toEqual(Array(4).fill('secp384r1'));
    await given().cluster.healthy();
  });
});
