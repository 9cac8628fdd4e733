import { describe, expect, it } from 'vitest';
import { CSI_PLUGIN, DEFAULT_CA, POSTGRES, READS_ONCE, VAULT } from './applications/builders.ts';
import { aDesk } from './applications/desk.ts';
import { annotate, replacePods } from './applications/hands.ts';
import { deletePod } from './applications/world/kubelet.ts';
import { cutPower, restorePower } from './applications/world/nodes.ts';

const WAIT = 'AwaitingWorkloadRestarts';

/** A rotation that waits for the owner of this workload. */
async function waitingFor(app, size = '1+0') {
  const desk = await aDesk(size, [app]);
  await desk.rotate(DEFAULT_CA);
  const status = await desk.status();
  expect(status.reason, desk.story.join('\n')).toBe(WAIT);
  return { ...desk, remedies: status.remedies };
}

describe('the wait for a restart by the owner', () => {
  it('ends with the printed --skip-workload', async () => {
    const desk = await waitingFor(POSTGRES);

    const { args } = desk.remedies.find((each) => each.args?.includes('--skip-workload'));
    const resumed = await desk.ichor(args.join(' '));
    expect(resumed.code, resumed.text).toBe(0);

    expect([(await desk.rotate(DEFAULT_CA)).code, desk.cutOff()]).toEqual([0, ['alder']]);
  });

  it.each([
    ['a StatefulSet', { ...VAULT, isVault: false, containers: [[READS_ONCE]] }],
    ["an operator's pods", POSTGRES],
  ])('ends with an annotation on %s, which excuses no cut-off once it is removed', async (_what, app) => {
    const desk = await waitingFor(app);
    annotate(desk.site, desk.apps[0]);

    expect((await desk.rotate(DEFAULT_CA)).code).toBe(0);

    for (const each of [desk.apps[0], ...desk.apps[0].pods]) each.annotations = {};
    await desk.pass(900);
    const { code, rows } = await desk.check();
    expect([code, rows.find(({ owner }) => owner.endsWith('alder')).outcome]).toEqual([11, 'CutOff']);
  });

  it('can be aborted, which cuts nothing off, and comes again in the next rotation', async () => {
    const desk = await waitingFor(POSTGRES);

    const { code, text } = await desk.ichor('operation abort --yes');
    await desk.pass(900);

    expect([code, desk.cutOff(), (await desk.check()).code], text).toEqual([0, [], 0]);
    await desk.rotate(DEFAULT_CA);
    expect((await desk.status()).reason).toBe(WAIT);
  });

  it('ends when a leak is declared', async () => {
    const desk = await waitingFor(POSTGRES);

    const { code, text } = await desk.rotate(`${DEFAULT_CA} --compromised`);

    expect(code, text).toBe(0);
  });

  it('outlasts a node that is off with an old pod on it', async () => {
    const desk = await waitingFor({ ...POSTGRES, placement: 'apart' }, '1+1');
    const { site } = desk;
    cutPower(site, site.world.find('w1'), 86_400);
    await desk.pass(600);

    await desk.rotate(DEFAULT_CA);
    expect((await desk.status()).stage, desk.story.join('\n')).toBe('AwaitingCredentials');

    restorePower(site, 'w1');
    await desk.pass(120);
    await replacePods(site, desk.apps[0]);
    const { code, text } = await desk.rotate(DEFAULT_CA);
    expect([code, desk.cutOff()], text).toEqual([0, []]);
  });

  it('does not include the pods of an excluded worker that is off', async () => {
    const desk = await waitingFor({ ...POSTGRES, placement: 'apart' }, '1+1');
    const { site, apps } = desk;
    const [onPlane] = apps[0].pods.filter(({ node }) => node === 'cp1');
    await desk.pass(120);
    deletePod(site, onPlane, 'owner');
    await desk.pass(60);
    cutPower(site, site.world.find('w1'), 86_400);
    await desk.pass(60);

    const resumed = await desk.ichor('operation resume --exclude-node w1');
    const { code, text } = await desk.rotate(DEFAULT_CA);

    expect([resumed.code, code], resumed.text + text).toEqual([0, 0]);
  });

  it('includes a CSI plugin that calls the API', async () => {
    const desk = await waitingFor({ ...CSI_PLUGIN, containers: [[READS_ONCE]] });

    expect(desk.remedies[0].description).toContain('take one node at a time');
  });

  it('leaves out a workload that has the annotation already, which the plan names', async () => {
    const desk = await aDesk('1+0', [VAULT]);
    annotate(desk.site, desk.apps[0]);

    const { code, text } = await desk.rotate(DEFAULT_CA);

    expect(code, text).toBe(0);
    expect(text).toMatch(/does not wait for these workloads, which have the skip annotation: \S*alder/);
    expect(text).not.toContain('Remove the annotation');
  });

  it.each([
    '--compromised',
    '--compromised --restart-policy needed',
    '--root-ca-bundle skip',
    '--restart-policy system',
  ])('does not happen with %s', async (more) => {
    const desk = await aDesk('1+0', [POSTGRES]);

    const { code, text } = await desk.rotate(`${DEFAULT_CA} ${more}`);

    expect(code, text).toBe(0);
    expect(text).not.toContain('waits until you restart');
  });
});
