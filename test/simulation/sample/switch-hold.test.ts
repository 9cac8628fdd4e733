import { describe, expect, it } from 'vitest';
import { SKIP_RESTART_ANNOTATION } from '../../../api/v1alpha1/index.ts';
import { BOTH, CSI_PLUGIN, DEFAULT_CA, POSTGRES, READS_ONCE, VAULT } from '../applications/builders.ts';
import { aDesk, aManagedSite } from '../applications/desk.ts';
import { annotate, reload, replacePods } from '../applications/hands.ts';
import { skipValueIn } from '../applications/printed.ts';

const WAIT = 'AwaitingWorkloadRestarts';

describe('the switch to a new Kubernetes CA', () => {
  it('waits until each workload that is left has restarted, or has the annotation', async () => {
    const desk = await aDesk('1+0', [POSTGRES, VAULT]);
    const [postgres, vault] = desk.apps;

    const plan = await desk.ichor(`cluster rotate ${DEFAULT_CA} --dry-run`);
    expect(plan.code, plan.text).toBe(0);
    expect(plan.text).toMatch(/waits until you restart these workloads.*alder.*birch/s);

    const handOff = await desk.ichor(`cluster rotate ${DEFAULT_CA} --yes`);
    expect(handOff.text).toContain('the rotation waits until each has restarted');
    await desk.ichor('cluster credentials --acknowledge');
    const first = await desk.ichor(`cluster rotate ${DEFAULT_CA} --yes`);
    const held = await desk.status();
    expect([first.code, held.stage, held.reason], first.text).toEqual([5, 'AwaitingCredentials', WAIT]);
    expect(held.remedies[0].description).toMatch(/alder.*birch, run vault write .* && kubectl .* annotate/);

    await replacePods(desk.site, postgres);
    expect((await desk.ichor(`cluster rotate ${DEFAULT_CA} --yes`)).code).toBe(5);
    expect((await desk.status()).message).toBe('waiting for their owners to restart apps/StatefulSet/birch');

    await reload(desk.site, vault);
    annotate(desk.site, vault, skipValueIn(held.remedies[0].description));
    const last = await desk.rotate(DEFAULT_CA);
    expect([last.code, desk.cutOff()], last.text).toEqual([0, []]);
    await desk.pass(200);
    expect((await desk.check()).code, 'nothing is unverified').toBe(0);

    await desk.pass(7_200);
    const next = await desk.ichor(`cluster rotate ${DEFAULT_CA} --dry-run --verbose`);
    expect(next.text, 'the next rotation').toMatch(/waits until you restart these workloads.*birch/);
    expect(next.text, 'a plan has no value to print').not.toContain(`${SKIP_RESTART_ANNOTATION}=`);
    await desk.rotate(DEFAULT_CA);
    const again = await desk.status();
    expect([again.reason, again.message]).toEqual([WAIT, expect.stringContaining('birch')]);
    expect(skipValueIn(again.remedies[0].description)).not.toBe(vault.annotations[SKIP_RESTART_ANNOTATION]);
  });

  it('names the pods of a custom resource in the command that skips it', async () => {
    const desk = await aDesk('1+0', [POSTGRES]);
    await desk.rotate(DEFAULT_CA);
    const { description } = (await desk.status()).remedies[1];

    expect(description).toContain(`annotate ${desk.apps[0].pods.map(({ name }) => `pod/${name}`).join(' ')} `);
    annotate(desk.site, desk.apps[0], skipValueIn(description));
    expect((await desk.rotate(DEFAULT_CA)).code).toBe(0);
  });

  it('never advises another value for a workload that is skipped for good', async () => {
    const desk = await aDesk('1+0', [VAULT]);
    annotate(desk.site, desk.apps[0]);

    const { code, text } = await desk.rotate(DEFAULT_CA);
    await desk.pass(600);
    const status = await desk.ichor('cluster status');

    expect(code, text).toBe(0);
    expect(text + status.text).not.toContain(`${SKIP_RESTART_ANNOTATION}=`);
  });

  it('does not wait for a silent CSI plugin, which stays unverified', async () => {
    const desk = await aDesk('1+0', [CSI_PLUGIN]);

    const { code, text } = await desk.rotate(DEFAULT_CA);

    expect([code, desk.fates(), (await desk.check()).code], text).toEqual([0, [[0]], 12]);
  });

  it('takes no extra step or wait on a cluster without such workloads', async () => {
    const desk = await aDesk('1+0', [
      { containers: [[READS_ONCE]] },
      { ...POSTGRES, containers: [[]], hasRole: false },
    ]);

    const { code, text } = await desk.rotate(DEFAULT_CA);

    expect([code, desk.cutOff()], text).toEqual([0, []]);
    expect(
      desk.story.filter((line) => /: blocked:|when its pods have|restart in place|waits until/.test(line)),
    ).toEqual([]);
    expect(text).not.toMatch(/waits until you restart|emptyDir/);
  });

  it('neither restarts nor awaits the pod in which the CLI runs', async () => {
    const desk = await aDesk('1+0', [{ containers: [[{ ...READS_ONCE, ca: 'quickly', token: 'quickly' }]] }]);
    desk.terminal.moveInto(desk.apps[0].pods[0].uid);
    const beganAt = desk.site.world.clock.now();

    const { code, text } = await desk.rotate(BOTH);

    expect([code, desk.fates()], text).toEqual([0, [[0]]]);
    expect(desk.site.world.clock.now() - beganAt, "no hour's wait").toBeLessThan(30 * 60_000);
  });

  it('waits under the controller too, until the spec skips the workload', async () => {
    const site = await aManagedSite('1+0', [POSTGRES]);
    await site.create({ rotation: { targets: ['kubernetes'] } });

    const held = await site.until(({ reason }) => reason === WAIT);
    expect([held.stage, held.reason, site.cutOff()], held.message).toEqual(['AwaitingCredentials', WAIT, []]);
    expect(JSON.stringify(held.advice)).toContain(SKIP_RESTART_ANNOTATION);

    await site.operations.patch('rotation', { spec: { skipWorkloads: ['apps/alder'] } });
    expect((await site.until(({ stage }) => stage === 'Done')).stage).toBe('Done');
  });
});
