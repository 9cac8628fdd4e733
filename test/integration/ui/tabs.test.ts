import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { startLab } from '../../../internal/lab/lab.ts';
import { aFolder } from '../../builders/cli.ts';
import { enter, launchBrowser, openTab, setHidden } from '../../real/ui/browser.ts';
import { LAB } from '../../real/ui/journey.ts';
import { describeReal } from '../../support/real.ts';
import { startUi } from './start-ui.ts';

const tokenIn = (page: Page) => page.evaluate('sessionStorage.getItem("ichor.token")');

describeReal('signing in to ichor ui in Chromium', { programs: ['chromium'] }, () => {
  it("drops the old tabs' token after a restart, and gives a new tab the one that works", async () => {
    using folder = aFolder();
    const directory = join(folder.path, 'lab');
    await using _lab = await startLab({ ...LAB, workers: 0, directory });
    await using browser = await launchBrowser();
    const tabs = await browser.newContext();
    async function open(url: string, text: string): Promise<Page> {
      const page = await tabs.newPage();
      await page.goto(url);
      await expect.poll(() => page.getByRole('main').textContent()).toContain(text);
      return page;
    }
    await using first = await startUi(directory);
    const { origin, port } = new URL(first.url);
    const [hidden, reloaded] = [await open(first.url, 'Cluster directory'), await open(origin, 'Cluster directory')];
    // A hidden tab makes no call, so it does not learn that its token is rejected.
    for (const page of [hidden, reloaded]) await setHidden(page, true);
    await first[Symbol.asyncDispose]();
    await using second = await startUi(directory, '--port', port);

    const early = await open(origin, 'Open the link that it printed');
    await expect.poll(() => Promise.all([hidden, reloaded, early].map(tokenIn))).toEqual([null, null, null]);

    await hidden.evaluate(`sessionStorage.setItem('ichor.token', '${first.url.split('#token=')[1]}')`);
    await open(second.url, 'Cluster directory');
    const late = await open(origin, 'Cluster directory');
    await reloaded.reload();
    await reloaded.getByText('Cluster directory').waitFor();
    expect(await tokenIn(late)).toBe(second.url.split('#token=')[1]);
  });

  it('takes the first click after an empty token, and says why a wrong one is rejected', async () => {
    using folder = aFolder();
    const directory = join(folder.path, 'lab');
    await using _lab = await startLab({ ...LAB, workers: 0, directory });
    await using browser = await launchBrowser();
    await using ui = await startUi(directory);
    const [url, token] = ui.url.split('/#token=');
    await using tab = await openTab(browser, url);
    const { page } = tab;
    await page.getByLabel('Token').fill('wrong');
    await tab.press('Sign in');
    await tab.see('The token was rejected');

    await tab.press('Sign in');
    await tab.see('Paste the token alone');
    await tab.inspect('empty-token');
    await page.getByLabel('Token').fill(token);
    const button = page.getByRole('button', { name: 'Sign in' });
    await button.click({ delay: 200, position: { x: 20, y: (await button.boundingBox()).height - 4 } });

    expect(await tokenIn(page)).toBe(token);
    await tab.see('Cluster directory');
    expect(tab.problems).toEqual([]);
  });

  it('gives a damaged link the message of the form, and takes the whole link there', async () => {
    using folder = aFolder();
    const directory = join(folder.path, 'lab');
    await using _lab = await startLab({ ...LAB, workers: 0, directory });
    await using browser = await launchBrowser();
    await using ui = await startUi(directory);
    await using tab = await openTab(browser, `${new URL(ui.url).origin}/#token=`);
    const alerts = () => tab.page.getByRole('alert').allTextContents();
    await expect.poll(alerts).toEqual([expect.stringContaining('Paste the token alone or the whole link')]);
    await tab.page.getByLabel('Token').fill('a');
    await expect.poll(alerts).toEqual([]);
    await tab.page.goto(`${ui.url.slice(0, -10)}…`);
    await expect.poll(alerts).toEqual([expect.stringContaining('Paste the token alone or the whole link')]);

    for (const link of [ui.url.slice(0, -10), ui.url.replace(/en=.*/, '')]) {
      await tab.page.goto('about:blank');
      await tab.page.goto(link);
      await expect.poll(alerts).toEqual([expect.stringContaining('The link or token is incomplete')]);
    }
    await tab.see('For a lab that was started with --controller, ichor lab status');

    await enter(tab, 'Token', ui.url);

    await tab.see('Cluster directory');
    expect(tab.problems).toEqual([]);
  });
});
