import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { expect, it } from 'vitest';
import { startLab } from '../../../internal/lab/lab.ts';
import { aFolder } from '../../builders/cli.ts';
import { launchBrowser, openTab } from '../../real/ui/browser.ts';
import { LAB } from '../../real/ui/journey.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { describeReal } from '../../support/real.ts';
import { run } from '../../support/run.ts';
import { startUi } from './start-ui.ts';

/** Describes the focused control. It is in sight if nothing covers its top or its bottom. */
const FOCUS = `(() => {
  const focused = document.activeElement;
  const shown = focused.closest('label') ?? focused;
  const { left, width, top, bottom } = shown.getBoundingClientRect();
  const isInSight = [top + 2, bottom - 2].every((y) => shown.contains(document.elementFromPoint(left + width / 2, y)));
  return { role: focused.role, text: shown.textContent, isInSight: isInSight && focused !== document.body };
})()`;

const focusIn = (page: Page) => page.evaluate<{ role: string; text: string; isInSight: boolean }>(FOCUS);

/** Presses a key until the button has the focus, which must be in sight at every stop. */
async function tabTo(page: Page, button: string, key = 'Tab'): Promise<void> {
  for (let stops = 0; stops < 40; stops += 1) {
    await page.keyboard.press(key);
    await expect.poll(() => focusIn(page), { timeout: 5_000 }).toMatchObject({ isInSight: true });
    if ((await focusIn(page)).text === button) return;
  }
  expect.fail(`the keyboard does not reach ${button}`);
}

async function choose(page: Page, button: string): Promise<void> {
  await page.getByRole('button', { name: button, exact: true, disabled: false }).last().waitFor();
  await tabTo(page, button);
  await page.keyboard.press('Enter');
}

async function expectStatus(page: Page, text: RegExp): Promise<void> {
  await expect
    .poll(() => focusIn(page), { timeout: 120_000 })
    .toEqual({ role: 'status', text: expect.stringMatching(text), isInSight: true });
}

/** A lab with `ichor ui`, and the page of its cluster on a small phone. */
async function aPhone(prepare?: (directory: string) => Promise<unknown>) {
  await using stack = new AsyncDisposableStack();
  const directory = join(stack.use(aFolder()).path, 'lab');
  stack.use(await startLab({ ...LAB, workers: 0, directory }));
  await prepare?.(directory);
  const browser = stack.use(await launchBrowser());
  const ui = stack.use(await startUi(directory));
  const tab = stack.use(await openTab(browser, ui.url.replace('/#', '/clusters/-/lab#')));
  await tab.page.setViewportSize({ width: 375, height: 667 });
  return Object.assign(stack.move(), { tab, page: tab.page });
}

describeReal('the keyboard on a phone in Chromium', { programs: ['chromium'] }, () => {
  it('keeps the focus in sight through the Rotate dialog, and moves it to the status after an abort', async () => {
    await using phone = await aPhone();
    const { tab, page } = phone;
    await choose(page, 'Rotate');
    await tabTo(page, 'Review plan');
    await tabTo(page, 'Review plan', 'Shift+Tab');
    await page.keyboard.press('Enter');
    await choose(page, 'Start rotation');
    await tab.see('Action required');

    await choose(page, 'Abort');
    await choose(page, 'Cancel');
    await expect.poll(() => focusIn(page)).toMatchObject({ text: 'Abort', isInSight: true });
    await page.keyboard.press('Enter');
    await choose(page, 'Abort');

    await expectStatus(page, /The abort is complete.*from before this rotation stayed valid/);
    expect(tab.problems).toEqual([]);
  });

  it('leads to the hand-off at which the CLI has stopped, and moves the focus to the status after it', async () => {
    const program = await builtIchor({ withUi: true });
    await using phone = await aPhone(async (directory) => {
      const rotate = ['cluster', 'rotate', '--only', 'talos', '--settle', '1s', '--yes', '--dir', directory];
      expect(await run(process.execPath, [program, ...rotate])).toMatchObject({ code: 5 });
    });
    const { tab, page } = phone;
    await page.getByRole('link', { name: /^Complete the hand-off of/ }).press('Enter');
    await tab.see('the rotation continues when you complete the hand-off');
    expect(await page.getByRole('button', { name: 'Resume' }).count()).toBe(0);

    for (const file of ['talosconfig', 'kubeconfig'])
      await Promise.all([page.waitForEvent('download'), choose(page, `Download ${file}`)]);
    await expect.poll(() => page.locator('.button.primary').allTextContents()).toEqual(['Complete hand-off']);
    await choose(page, 'Complete hand-off');
    await choose(page, 'Complete hand-off');

    await expectStatus(page, /./);
    await tab.see('Report (JSON)');
    await expectStatus(page, /was replaced/);

    // Each button is pressed once more than there are pages to turn.
    const pager = page.getByRole('navigation', { name: 'Pages of events' });
    const pages = Math.ceil(Number(/of (\d+)/.exec(await pager.textContent())[1]) / 12);
    for (const text of ['Next', 'Previous']) {
      const button = pager.getByRole('button', { name: text });
      await button.focus();
      for (let presses = 0; presses < pages; presses += 1) {
        await page.keyboard.press('Enter');
        await page.evaluate('new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))');
        expect(await focusIn(page)).toMatchObject({ text, isInSight: true });
      }
      expect(await button.isDisabled()).toBe(true);
    }
    expect(await pager.textContent()).toMatch(/^1–12 /);
    expect(tab.problems).toEqual([]);
  });
});
