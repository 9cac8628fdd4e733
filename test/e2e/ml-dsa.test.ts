import { expect, it } from 'vitest';
import { describeReal } from '../support/real.ts';
import { RIG_TOOLS } from '../talos/parts.ts';
import { anMlDsaCa, withCas } from './foreign-cas.ts';
import {
  abortAndExpectRestored,
  bundleOf,
  keyTypesIn,
  ownersFile,
  p384Site,
  rotateAll,
  UNATTENDED,
} from './key-type-steps.ts';

// Talos 1.14.1 with the changes of test/tools/talos-ml-dsa.ts. These tests run in order.
describeReal('a 3+1 cluster whose Talos has ML-DSA', { tools: RIG_TOOLS, root: true, linux: true }, () => {
  const given = p384Site('1.14-ml-dsa', 'mldsa');

  async function rotateTo(os) {
    const source = await ownersFile(given(), 'next.yaml', withCas(await bundleOf(given()), { os }));
    return `cluster rotate --only talos --to ${source} ${UNATTENDED}`;
  }

  it('is restored by an abort, after a Talos CA whose key it cannot read', { timeout: 1_200_000 }, async () => {
    const site = given();
    const [old, unreadable] = [await bundleOf(site), await anMlDsaCa('ML-DSA PRIVATE KEY')];

    const rotation = site.start(await rotateTo(unreadable));

    await expect.poll(rotation.output, { timeout: 600_000 }).toContain('logs controller-runtime');
    rotation.kill9();
    await rotation.ended;
    const advice = await site.run('operation explain');
    expect(advice).toContain('ichor operation abort');
    expect(advice).not.toMatch(/talosctl[^\n]* reboot/);
    await abortAndExpectRestored(site, old, unreadable.crt);
  });

  it('moves to an ML-DSA Talos CA', { timeout: 900_000 }, async () => {
    await given().run(await rotateTo(await anMlDsaCa('PRIVATE KEY')));
    await given().directory.handBack();

    expect(keyTypesIn(await bundleOf(given()))).toEqual(['ml-dsa-65', ...Array(3).fill('secp384r1')]);
    await given().cluster.healthy();
  });

  it('has its nine secrets replaced with keys of the same types', { timeout: 2_100_000 }, async () => {
    await rotateAll(given());

    expect(keyTypesIn(await bundleOf(given()))[0]).toBe('ml-dsa-65');
  });
});
