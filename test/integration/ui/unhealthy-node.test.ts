import { join } from 'node:path';
import { expect, it } from 'vitest';
import { startLab } from '../../../internal/lab/lab.ts';
import { aFolder } from '../../builders/cli.ts';
import { launchBrowser, openTab, type Tab } from '../../real/ui/browser.ts';
import { LAB } from '../../real/ui/journey.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { describeReal } from '../../support/real.ts';
import { output } from '../../support/run.ts';
import { startUi } from './start-ui.ts';

const READY = /^Ready$/;

async function expectRows({ page }: Tab, states: readonly RegExp[]): Promise<void> {
  const cells = page.getByRole('row', { name: /^cp\d/ }).locator('td:last-child');
  // The list of nodes is sorted with the unhealthy ones first.
  await expect
    .poll(() => cells.allTextContents(), { timeout: 90_000 })
    .toEqual(states.map((state) => expect.stringMatching(state)));
}

describeReal('an unhealthy control plane in Chromium', { programs: ['chromium', 'kubectl'] }, () => {
  it.each([
    ['etcd-stop', /^Not ready.*etcd on cp2/],
    ['frozen-apiserver', /^Not ready.*kube-apiserver on cp2/],
  ] as const)('is not ready in a cluster directory under the fault %s', { timeout: 300_000 }, async (fault, row) => {
    using folder = aFolder();
    const directory = join(folder.path, 'lab');
    await using lab = await startLab({ ...LAB, controlPlanes: 3, workers: 0, directory });
    lab.break(fault, 'cp2');
    await using browser = await launchBrowser();
    await using ui = await startUi(directory);
    await using tab = await openTab(browser, ui.url);

    await tab.page.getByRole('link', { name: 'lab', exact: true }).click();
    await expectRows(tab, [row, READY, READY]);
    await tab.inspect(fault);

    lab.mend();
    await expectRows(tab, [READY, READY, READY]);
    expect(tab.problems).toEqual([]);
  });

  it('is not ready under the controller, which sees the repair before its next resync', {
    timeout: 300_000,
  }, async () => {
    await using stack = new AsyncDisposableStack();
    const home = stack.use(aFolder()).path;
    const options = { cwd: home, env: { HOME: home, KUBECONFIG: undefined, TALOSCONFIG: undefined } };
    const program = await builtIchor({ withUi: true });
    const lab = (line: string) => output(process.execPath, [program, 'lab', ...line.split(' ')], options);
    const { controller } = JSON.parse(await lab('up lab --controller --workers 0 -o json'));
    stack.defer(async () => void (await lab('down lab')));
    const tab = stack.use(await openTab(stack.use(await launchBrowser()), controller.ui));
    await tab.page.getByRole('link', { name: 'prod', exact: true }).click();
    await expectRows(tab, [READY, READY, READY]);

    await lab('break etcd-stop cp2 --dir lab');
    // A changed spec makes the controller read the nodes now.
    const patch = 'patch taloscluster prod --type merge -p {"spec":{"historyLimit":7}}';
    await output('kubectl', `--kubeconfig lab/management.kubeconfig -n ichor-system ${patch}`.split(' '), options);
    await expectRows(tab, [/^Not ready.*etcd on cp2/, READY, READY]);
    await tab.inspect('etcd-stop-controller');

    await lab('mend --dir lab');
    await expectRows(tab, [READY, READY, READY]);
    expect(tab.problems).toEqual([]);
  });
});
