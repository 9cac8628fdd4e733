import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, it } from 'vitest';
import { startLab } from '../../../internal/lab/lab.ts';
import { aFolder } from '../../builders/cli.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { describeReal } from '../../support/real.ts';
import { launchBrowser, openTab } from './browser.ts';
import { finish, LAB, planAndStart } from './journey.ts';

async function startUi(directory: string): Promise<AsyncDisposable & { url: string }> {
  const child = spawn(
    process.execPath,
    [await builtIchor({ withUi: true }), 'ui', '--dir', directory, '--settle', '1s'],
    {
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, USER: 'operator' },
    },
  );
  const closed = once(child, 'close');
  const [line] = await Promise.race([once(createInterface(child.stdout), 'line'), closed]);
  expect(line).toMatch(/^Open http:\/\/127\.0\.0\.1:\d+\/#token=[\w-]{43}$/);
  return {
    url: line.slice('Open '.length),
    async [Symbol.asyncDispose]() {
      child.kill('SIGINT');
      expect(await closed).toEqual([0, null]);
    },
  };
}

describeReal('ichor ui in Chromium', { programs: ['chromium'] }, () => {
  it('rotates a lab, across a restart of the server', { timeout: 600_000 }, async () => {
    using folder = aFolder();
    const directory = join(folder.path, 'lab');
    await using lab = await startLab({ ...LAB, directory });
    await using browser = await launchBrowser();
    {
      await using ui = await startUi(directory);
      await using tab = await openTab(browser, ui.url);
      await planAndStart(tab);
      expect(tab.page.url()).not.toContain('token');
      await ui[Symbol.asyncDispose]();
      await tab.see('Reconnecting');
      await tab.inspect('reconnecting');
      expect(tab.problems).toEqual([]);
    }

    await using ui = await startUi(directory);
    await using tab = await openTab(browser, ui.url);
    await tab.page.getByRole('link', { name: 'View rotation' }).click();
    await tab.see('No process is running this operation');
    await tab.press('Resume');
    await tab.press('Pause');
    await tab.press('Resume');
    await finish(tab, lab, { selection: ['--dir', directory], user: 'operator@' });

    await expect
      .poll(async () => (await readdir(directory)).filter((name) => /config\.(old|new)$/.test(name)), {
        timeout: 60_000,
      })
      .toEqual([]);
  });
});
