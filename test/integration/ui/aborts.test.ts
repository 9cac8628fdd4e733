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

const JOIN_SECRETS = /talos-token|Talos join token|left out/;

async function start(tab: Tab): Promise<void> {
  await tab.press('Review plan');
  await tab.press('Start rotation');
  await tab.page.getByRole('button', { name: 'Download talosconfig' }).waitFor({ timeout: 330_000 });
}

async function abortLeakResponse(tab: Tab, cluster: string): Promise<void> {
  await tab.page.getByRole('link', { name: cluster, exact: true }).click();
  await tab.press('Rotate');
  await tab.page.getByText('After a leak').click();
  await start(tab);
  await tab.confirm('Abort');
  await tab.page.getByRole('link', { name: 'Go to the cluster' }).click();
}

/** Opens the form, and expects a leak response for the CAs and keys. */
async function expectOffer(tab: Tab): Promise<void> {
  const { page } = tab;
  await tab.see('Leaked secrets are in use');
  expect(await page.locator('.notice.danger').first().textContent()).not.toMatch(JOIN_SECRETS);
  await tab.press('Rotate');
  expect(await page.getByRole('checkbox', { name: /^After a leak/ }).isChecked()).toBe(true);
  const boxes = await page.getByRole('group', { name: 'Targets' }).getByRole('checkbox').all();
  const checked = await Promise.all(boxes.map((each) => each.isChecked()));
  expect(checked).toEqual([true, true, true, true, true, true, false, false, false]);
}

describeReal('an abort in Chromium', { programs: ['chromium'] }, () => {
  it('is followed by a leak response for the exposed secrets under the controller', { timeout: 400_000 }, async () => {
    await using stack = new AsyncDisposableStack();
    const home = stack.use(aFolder()).path;
    const options = { cwd: home, env: { HOME: home, KUBECONFIG: undefined, TALOSCONFIG: undefined } };
    const program = await builtIchor({ withUi: true });
    const lab = (line: string) => output(process.execPath, [program, 'lab', ...line.split(' ')], options);
    const { controller } = JSON.parse(await lab('up lab --controller --control-planes 1 --workers 0 -o json'));
    stack.defer(async () => void (await lab('down lab')));
    const tab = stack.use(await openTab(stack.use(await launchBrowser()), controller.ui));

    await abortLeakResponse(tab, 'prod');

    await expectOffer(tab);
    await tab.inspect('offer-controller');
    expect(tab.problems).toEqual([]);
  });

  it('leaves the join secrets that it has replaced out of every warning', { timeout: 600_000 }, async () => {
    using folder = aFolder();
    const directory = join(folder.path, 'lab');
    await using _lab = await startLab({ ...LAB, directory });
    await using browser = await launchBrowser();
    await using ui = await startUi(directory);
    await using tab = await openTab(browser, ui.url);
    const { page } = tab;
    await abortLeakResponse(tab, 'lab');
    await expectOffer(tab);

    await tab.press('Review plan');
    await page.getByRole('button', { name: 'Start rotation' }).waitFor();
    expect(await page.getByRole('dialog').textContent()).not.toContain('leaked too');
    await tab.press('Start rotation');
    await tab.download('Download talosconfig');
    await tab.download('Download kubeconfig');
    await tab.confirm('Complete hand-off');

    await page.getByRole('button', { name: 'Report (JSON)' }).waitFor({ timeout: 330_000 });
    expect(await page.getByRole('status').first().textContent()).not.toMatch(JOIN_SECRETS);
    await tab.inspect('second-response');
    await page.getByRole('link', { name: 'lab', exact: true }).click();
    await page.getByRole('button', { name: 'Rotate' }).waitFor();
    expect(await page.getByText('Leaked secrets are in use').count()).toBe(0);
    expect(tab.problems).toEqual([]);
  });

  it('that a lost quorum blocks says so, and has the reboots first', { timeout: 900_000 }, async () => {
    using folder = aFolder();
    const directory = join(folder.path, 'lab');
    await using lab = await startLab({ ...LAB, controlPlanes: 3, workers: 0, directory });
    await using browser = await launchBrowser();
    await using ui = await startUi(directory);
    await using tab = await openTab(browser, ui.url);
    const { page } = tab;
    const stopEtcd = () => ['cp2', 'cp3'].map((name) => lab.break('etcd-stop', name));
    const cure = /etcd has lost quorum\. If etcd stays stopped on cp2, cp3, start it with talosctl reboot/;
    await page.getByRole('link', { name: 'lab', exact: true }).click();
    await tab.press('Rotate');
    await page.getByText('After a leak').click();
    await page.getByRole('group', { name: 'Targets' }).getByText('Cluster identity').click();
    await start(tab);
    await tab.press('Pause');
    await page.getByRole('button', { name: 'Resume' }).waitFor();
    stopEtcd();

    await tab.press('Abort');
    await tab.see('The leak stays on record, also for the secrets that were not selected: Cluster identity.');
    await page.getByRole('alertdialog').getByRole('button', { name: 'Abort' }).click();
    const status = page.getByRole('status').first();
    await status.filter({ hasText: cure }).waitFor();
    await tab.inspect('abort-waiting');
    await page.getByText('Abort blocked').waitFor({ timeout: 330_000 });

    expect(await status.getByRole('listitem').first().textContent()).toMatch(cure);
    expect(await page.getByRole('button', { name: /^(Pause|Abort|Complete hand-off)$/ }).count()).toBe(0);
    await tab.inspect('abort-blocked');
    lab.mend();
    await tab.see('The abort is complete');

    stopEtcd();
    await page.getByRole('link', { name: 'Go to the cluster' }).click();
    await tab.press('Rotate');
    await tab.press('Review plan');
    await page.getByRole('alert').filter({ hasText: cure }).waitFor();
    await tab.inspect('plan-outage');
    expect(tab.problems).toEqual([]);
  });
});
