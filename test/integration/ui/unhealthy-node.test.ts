import { join } from 'node:path';
import { expect, it } from 'vitest';
import { startLab } from '../../../internal/lab/lab.ts';
import { aFolder } from '../../builders/cli.ts';
import { launchBrowser, openTab, type Tab } from '../../real/ui/browser.ts';
import { LAB } from '../../real/ui/journey.ts';
import { apiClient } from '../../support/api-client.ts';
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

describeReal('an unhealthy control plane in Chromium', { programs: ['chromium'] }, () => {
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

  it('is to be powered on while a rotation waits for it, and is shown as back afterwards', {
    timeout: 300_000,
  }, async () => {
    using folder = aFolder();
    const directory = join(folder.path, 'lab');
    await using lab = await startLab({ ...LAB, controlPlanes: 3, workers: 0, directory });
    await using browser = await launchBrowser();
    await using ui = await startUi(directory);
    await using tab = await openTab(browser, ui.url);
    const [url, token] = ui.url.split('/#token=');
    const api = apiClient(url, { token });
    const { operation } = await api.createOperation({ cluster: 'lab', targets: ['talos'] });
    const at = { cluster: 'lab', name: operation.name };
    await expect.poll(async () => (await api.getOperation(at)).operation.stage).toBe('AwaitingCredentials');
    lab.break('power-loss', 'cp2');
    await api.deleteOperation(at);

    const advice = /Power on cp2.*gone for good, remove its etcd member.*retire-node.*--node cp2/;
    await tab.page.getByRole('link', { name: 'lab', exact: true }).click();
    await tab.see(advice);
    await tab.page.getByRole('link', { name: 'View rotation' }).click();
    await tab.page
      .getByRole('status')
      .filter({ hasText: /Power on cp2/ })
      .waitFor();
    await tab.inspect('powered-off');

    lab.mend();
    await tab.see('The abort is complete');
    await tab.page.getByRole('link', { name: 'Go to the cluster' }).click();
    await expectRows(tab, [READY, READY, READY]);
    expect(tab.problems).toEqual([]);
  });

  it('is not ready under the controller, which sees the fault and the repair before its next resync', {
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
    await expectRows(tab, [/^Not ready.*etcd on cp2/, READY, READY]);
    await tab.inspect('etcd-stop-controller');

    await lab('break power-loss cp3 --dir lab');
    await expectRows(tab, [/^Not ready.*etcd on cp1/, /^Not ready.*etcd on cp2/, /^Unreachable$/]);
    await tab.see('etcd has lost quorum');

    await lab('mend --dir lab');
    await expectRows(tab, [READY, READY, READY]);
    expect(tab.problems).toEqual([]);
  });
});
