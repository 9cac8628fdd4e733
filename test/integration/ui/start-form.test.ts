import { join } from 'node:path';
import type { Route } from 'playwright-core';
import { expect, it } from 'vitest';
import { isJoinTarget, TARGETS } from '../../../api/v1alpha1/index.ts';
import { startLab } from '../../../internal/lab/lab.ts';
import { aFolder } from '../../builders/cli.ts';
import { launchBrowser, openTab } from '../../real/ui/browser.ts';
import { LAB } from '../../real/ui/journey.ts';
import { apiClient } from '../../support/api-client.ts';
import { describeReal } from '../../support/real.ts';
import { startUi } from './start-ui.ts';

describeReal('the start form in Chromium', { programs: ['chromium'] }, () => {
  it('names its restart policy, returns to earlier choices, and says that a request without an answer may still start', async () => {
    using folder = aFolder();
    const directory = join(folder.path, 'lab');
    await using _lab = await startLab({ ...LAB, workers: 0, directory });
    await using browser = await launchBrowser();
    await using ui = await startUi(directory);
    await using tab = await openTab(browser, ui.url);
    const { page } = tab;
    const dialog = page.getByRole('dialog');
    await page.getByRole('link', { name: 'lab', exact: true }).click();
    await tab.press('Rotate');

    for (const [box, targets, policy] of [
      ['After a leak', 9, 'Rolling'],
      ['After a leak', 2, 'Needed'],
      ['Restart all affected workloads', 2, 'Rolling'],
      ['Restart all affected workloads', 2, 'Needed'],
      ['Restart the workloads that need it', 2, 'System'],
    ]) {
      await dialog.getByText(box, { exact: true }).click();
      const ticked = dialog.getByRole('group', { name: 'Targets' }).getByRole('checkbox', { checked: true });
      expect(await ticked.count()).toBe(targets);
      const [request] = await Promise.all([page.waitForRequest('**/PlanOperation'), tab.press('Review plan')]);
      expect(request.postData()).toContain(policy);
      await tab.press('Back');
    }

    const skipped = dialog.getByLabel('Workloads to skip');
    await skipped.fill('no/such');
    await tab.press('Review plan');
    await tab.see(/no such workload\s*Name it as NAMESPACE/);
    if (await dialog.getByRole('button', { name: 'Back' }).isVisible()) await tab.press('Back');
    await skipped.fill('');

    // The request never gets an answer.
    const { promise: held, resolve: hold } = Promise.withResolvers<Route>();
    await page.route('**/CreateOperation', hold);
    await tab.press('Review plan');
    await tab.press('Start rotation');
    expect(await dialog.getByRole('button', { name: 'Back', disabled: false }).count()).toBe(0);
    await tab.see('The rotation may still start, even if you leave');
    await tab.inspect('start-late');
    await page.keyboard.press('Escape');
    await dialog.waitFor({ state: 'detached' });

    await (await held).abort();
    await dialog.getByText('The request got no result').waitFor();
    expect(tab.problems).toEqual([]);
  });

  it('checks a refused plan again, and responds to a leak whose response was aborted', async () => {
    using folder = aFolder();
    const directory = join(folder.path, 'lab');
    await using lab = await startLab({ ...LAB, directory });
    await using browser = await launchBrowser();
    await using ui = await startUi(directory);
    await using tab = await openTab(browser, ui.url.replace('/#', '/clusters/-/lab#'));
    const { page } = tab;
    const dialog = page.getByRole('dialog');
    const ticked = dialog.getByRole('group', { name: 'Targets' }).getByRole('checkbox', { checked: true });
    const selection = () => ticked.evaluateAll((boxes) => boxes.map((box) => box.getAttribute('value')));
    await tab.press('Rotate');
    lab.break('power-loss', 'w1');
    await tab.press('Review plan');
    await tab.see('Once that is fixed, choose Check again');
    await tab.inspect('plan-refused');
    lab.mend();
    await expect
      .poll(
        async () => {
          await Promise.all([page.waitForResponse('**/PlanOperation'), tab.press('Check again')]);
          await dialog.locator('.icon-spinner').waitFor({ state: 'detached' });
          return dialog.getByRole('button', { name: 'Start rotation' }).isEnabled();
        },
        { timeout: 60_000 },
      )
      .toBe(true);

    const [url, token] = ui.url.split('/#token=');
    const request = { cluster: 'lab', targets: [...TARGETS], compromised: true };
    const { operation } = await apiClient(url, { token }).createOperation(request);
    await page.goto(`${url}/clusters/-/lab/operations/${operation.name}`);
    await tab.see('Action required');
    await tab.confirm('Abort');
    await page.getByRole('link', { name: 'Start another rotation' }).click();

    // The abort has kept the new join secrets.
    const exposed = TARGETS.filter((target) => !isJoinTarget(target)).toSorted();
    await dialog.waitFor();
    expect((await selection()).toSorted()).toEqual(exposed);
    await tab.inspect('start-exposed');
    await tab.press('Review plan');
    await tab.see(/, after a leak$/);

    await page.reload();
    await tab.see('Secrets exposed');
    await tab.press('Rotate');
    expect((await selection()).toSorted()).toEqual(exposed);
    await dialog.getByText('After a leak', { exact: true }).click();
    await tab.press('Review plan');
    await tab.see(/These secrets have leaked and are still in use: talos, .* not a leak response/);
    expect(tab.problems).toEqual([]);
  });
});
