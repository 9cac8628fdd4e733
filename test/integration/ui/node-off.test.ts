import { expect, it } from 'vitest';
import { ROTATION_POLICY } from '../../../api/v1alpha1/resources/index.ts';
import { connectManagement, objectsOf } from '../../../internal/store/kubernetes/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { aFolder } from '../../builders/cli.ts';
import { launchBrowser, openTab } from '../../real/ui/browser.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';

describeReal('a control plane that is off under the controller, in Chromium', { programs: ['chromium'] }, () => {
  it('shows in the list of clusters within a minute, and makes a due policy overdue', {
    timeout: 480_000,
  }, async () => {
    await using stack = new AsyncDisposableStack();
    const home = stack.use(aFolder()).path;
    const options = { cwd: home, env: { HOME: home, KUBECONFIG: undefined, TALOSCONFIG: undefined } };
    const program = await builtIchor({ withUi: true });
    const ichor = (line: string) => output(process.execPath, [program, ...line.split(' ')], options);
    const { controller } = JSON.parse(await ichor('lab up lab --controller --workers 0 -o json'));
    stack.defer(async () => void (await ichor('lab down lab')));
    const { client, namespace } = stack.use(
      await connectManagement({
        kubeconfig: controller.kubeconfig,
        env: {},
        clock: createSystemClock(),
        workingDirectory: home,
      }),
    );
    const tab = stack.use(await openTab(stack.use(await launchBrowser()), controller.ui));
    const card = (name: string) =>
      tab.page.getByRole('article').filter({ has: tab.page.getByRole('heading', { name }) });
    await tab.see(/^In sync$/);

    await ichor('lab break power-loss cp2 --dir lab');
    await card('prod').getByText('In sync').waitFor({ state: 'detached', timeout: 60_000 });

    const policies = objectsOf(client, ROTATION_POLICY, namespace);
    const clusters = { names: ['prod'] };
    await policies.create('first', { spec: { clusters, talosToken: {}, bootstrapToken: { interval: '5s' } } });
    await policies.create('second', { spec: { clusters, talosToken: {}, serviceAccount: {} } });
    await tab.see('Rotation overdue');
    await tab.see(/The policy first is overdue: .*cp2/);
    await tab.see(/only the older policy first rotates talos-token/);
    await tab.inspect('overdue-list');

    await tab.page.getByRole('link', { name: 'Policies' }).click();
    await card('first').getByText('Needs attention').waitFor();
    expect(await card('first').getByRole('row', { name: /^prod/ }).innerText()).toMatch(/Overdue.*cp2.*due since/is);
    expect(await card('second').innerText()).toMatch(/left to the older policy first/i);
    expect(await tab.page.getByText('Scheduled', { exact: true }).count()).toBe(0);
    await tab.inspect('overdue-policy');
    expect(await ichor(`policy status first --kubeconfig ${controller.kubeconfig}`)).toMatch(
      /^first: RotationOverdue: prod: /,
    );

    await policies.patch('first', { spec: { bootstrapToken: { interval: '30d' } } });
    await card('first').getByText('Scheduled', { exact: true }).waitFor();
    expect(tab.problems).toEqual([]);
  });
});
