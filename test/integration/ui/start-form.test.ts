import { join } from 'node:path';
import { expect, it } from 'vitest';
import { startLab } from '../../../internal/lab/lab.ts';
import { aFolder } from '../../builders/cli.ts';
import { launchBrowser, openTab } from '../../real/ui/browser.ts';
import { LAB } from '../../real/ui/journey.ts';
import { describeReal } from '../../support/real.ts';
import { startUi } from './start-ui.ts';

describeReal('the start form in Chromium', { programs: ['chromium'] }, () => {
  it('names its restart policy, returns to earlier choices, and offers no way back once it has been sent', async () => {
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
    await page.route('**/CreateOperation', () => undefined);
    await tab.press('Review plan');
    await tab.press('Start rotation');
    await page.keyboard.press('Escape');
    expect(await dialog.getByRole('button', { name: 'Back' }).isDisabled()).toBe(true);
  });
});
