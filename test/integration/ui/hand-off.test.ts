import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { startLab } from '../../../internal/lab/lab.ts';
import { createKubeClient, fromKubeconfig, listNodes } from '../../../pkg/kube/index.ts';
import { aFolder } from '../../builders/cli.ts';
import { launchBrowser, openTab, setHidden } from '../../real/ui/browser.ts';
import { LAB } from '../../real/ui/journey.ts';
import { apiClient } from '../../support/api-client.ts';
import { describeReal } from '../../support/real.ts';
import { startUi } from './start-ui.ts';

/** A lab with `ichor ui` and a tab. `rotate` opens the page of a new rotation at its hand-off. */
async function aSite(size: object) {
  await using stack = new AsyncDisposableStack();
  const directory = join(stack.use(aFolder()).path, 'lab');
  const lab = stack.use(await startLab({ ...LAB, ...size, directory }));
  const browser = stack.use(await launchBrowser());
  const ui = stack.use(await startUi(directory));
  const tab = stack.use(await openTab(browser, ui.url));
  const [url, token] = ui.url.split('/#token=');
  const api = apiClient(url, { token });
  const open = (name: string) => tab.page.goto(`${url}/clusters/-/lab/operations/${name}`);
  async function rotate(): Promise<string> {
    const { operation } = await api.createOperation({ cluster: 'lab', targets: ['talos', 'kubernetes'] });
    await open(operation.name);
    await tab.see('Action required');
    return operation.name;
  }
  return Object.assign(stack.move(), { directory, lab, ui, tab, api, open, rotate });
}

async function works(kubeconfig: string): Promise<boolean> {
  const client = createKubeClient(await fromKubeconfig(await readFile(kubeconfig, 'utf8'), { where: kubeconfig }));
  return listNodes(client)
    .then(
      () => true,
      () => false,
    )
    .finally(() => client.close());
}

describeReal('the hand-off in Chromium', { programs: ['chromium'] }, () => {
  it('names a control plane that is down, and says what an abort does to the new credentials', async () => {
    await using site = await aSite({ controlPlanes: 3, workers: 0 });
    const { tab, lab, directory } = site;
    const { page } = tab;
    const name = await site.rotate();

    lab.break('power-loss', 'cp2');
    await tab.press('Download kubeconfig');
    const failure = page.getByRole('alert').filter({ hasText: /cp2 is down[\s\S]*Power on cp2/ });
    await failure.waitFor();
    await page
      .getByRole('status')
      .filter({ hasText: /cp2 is unreachable[\s\S]*Power on cp2/ })
      .waitFor();
    await page.getByRole('row', { name: /^cp2.*Unreachable/ }).waitFor();
    for (const size of [
      { width: 1280, height: 800 },
      { width: 390, height: 800 },
    ]) {
      await page.setViewportSize(size);
      // A trial click fails if another element covers its target.
      await failure.getByText('The request failed').click({ trial: true });
    }
    lab.mend();
    await tab.see('waiting for you to complete the hand-off');
    await failure.waitFor({ state: 'detached' });
    const given = await tab.download('Download kubeconfig');
    expect(await works(given)).toBe(true);

    await tab.press('Abort');
    const dialog = page.getByRole('alertdialog');
    expect(await dialog.textContent()).toContain('An abort invalidates the new talosconfig and kubeconfig');
    await tab.inspect('abort');
    await dialog.getByRole('button', { name: 'Abort' }).click();
    await page.getByRole('row', { name: /^cp1.*Rolled back/ }).waitFor();
    await tab.see('The abort is complete');
    await tab.see(`Give clients that had switched their earlier credentials again, which are in ${directory}`);
    expect([await works(given), await works(join(directory, 'kubeconfig'))]).toEqual([false, true]);

    await page.getByRole('link', { name: 'Go to the cluster' }).click();
    await page.getByRole('row', { name: new RegExp(`${name}.*Aborted`) }).waitFor();
    expect(tab.problems).toEqual([]);
  });

  it('says that a request without an answer may still take effect, and lets its dialog close', async () => {
    await using site = await aSite({ workers: 0 });
    const { tab } = site;
    const { page } = tab;
    const statuses: number[] = [];
    await page.route('**/CreateOperation', async (route) => {
      // Chromium resends a request whose connection is dropped. Here, neither response arrives.
      for (const _ of ['original', 'copy']) statuses.push((await route.fetch({ timeout: 0 })).status());
      await route.abort();
    });
    await page.getByRole('link', { name: 'lab', exact: true }).click();
    for (const button of ['Rotate', 'Review plan', 'Start rotation']) await tab.press(button);
    await page.getByRole('alert').getByText('The rotation may still start', { exact: true }).waitFor();
    expect(statuses).toEqual([200, 200]);
    const started = page.getByRole('dialog').getByRole('link');
    await started.waitFor();
    await tab.inspect('start-dropped');
    await started.click();
    await tab.see('Action required');

    // A proxy gives up on the request.
    await page.route(/(Pause|Delete)Operation$/, (route) => route.fulfill({ status: 504, json: { message: 'late' } }));
    await tab.press('Pause');
    await tab.see('The operation may still pause');
    await tab.press('Dismiss');
    await tab.confirm('Abort');
    await tab.see('The rotation may still be aborted');
    await tab.press('Close');

    for (const file of ['talosconfig', 'kubeconfig']) await tab.download(`Download ${file}`);
    await tab.inspect('downloaded');
    {
      using _suspended = site.ui.suspend();
      const dialog = page.getByRole('alertdialog');
      await tab.confirm('Complete hand-off');
      await dialog.getByText('The hand-off may still complete').waitFor();
      await dialog.getByText('Ichor is not answering').waitFor();
      await tab.inspect('suspended');
      await page.keyboard.press('Escape');
      await dialog.waitFor({ state: 'detached' });
      await tab.press('Complete hand-off');
      await tab.press('Close');
    }
    await page.locator('[aria-current=step]', { hasText: /Issuing|Dropping/ }).waitFor();
    expect(tab.problems).toEqual([]);
  });

  it('shows a hand-off that was completed in a pause, and gives a completed rotation no later credentials', async () => {
    await using site = await aSite({ workers: 0 });
    const { tab, api } = site;
    const { page } = tab;
    const first = await site.rotate();

    await tab.press('Pause');
    await page.getByRole('button', { name: 'Resume' }).waitFor();
    for (const file of ['talosconfig', 'kubeconfig']) await tab.download(`Download ${file}`);
    await tab.confirm('Complete hand-off');
    await tab.see('When you resume, the old credentials stop working, and the rotation passes its point of no return.');
    await page.getByRole('button', { name: 'Complete hand-off' }).first().waitFor({ state: 'detached' });
    await tab.inspect('paused-after-hand-off');
    await tab.press('Resume');
    await tab.see('Download the talosconfig and the kubeconfig again');
    await tab.inspect('completed');

    // The server releases the lock a moment after the rotation has completed.
    let second = '';
    await expect.poll(async () => (second = await site.rotate())).not.toBe('');
    await site.open(first);
    await page.getByRole('region', { name: 'New credentials' }).getByRole('link', { name: second }).waitFor();
    expect(await page.getByRole('button', { name: /^Download/ }).count()).toBe(0);
    await expect(api.getCredentials({ cluster: 'lab', name: first })).rejects.toThrow(`${second} is replacing`);
    await tab.inspect('superseded');

    await api.deleteOperation({ cluster: 'lab', name: second });
    expect(await works(await tab.download('Download kubeconfig'))).toBe(true);
    expect(tab.problems).toEqual([]);
  });

  it('says why an abort has become impossible, and gives a tab that was hidden the current credentials', async () => {
    await using site = await aSite({ workers: 0 });
    const { tab, api } = site;
    const { page } = tab;
    const read = async (name: string) => (await api.getOperation({ cluster: 'lab', name })).operation;
    async function completeElsewhere(name: string): Promise<void> {
      await expect.poll(async () => (await read(name)).state, { timeout: 120_000 }).toBe('ActionRequired');
      await api.acknowledgeCredentials({ cluster: 'lab', name, handoffToken: (await read(name)).handoffToken });
      await expect.poll(async () => (await read(name)).state, { timeout: 120_000 }).toBe('Completed');
    }
    const first = await site.rotate();
    await tab.press('Abort');
    await completeElsewhere(first);
    await tab.see('Report (JSON)');
    const dialog = page.getByRole('alertdialog');
    expect(await dialog.allTextContents()).toEqual([expect.stringContaining('passed its point of no return')]);
    await tab.inspect('abort-too-late');
    await page.keyboard.press('Escape');
    const earlier = await tab.download('Download kubeconfig');

    await setHidden(page, true);
    // The server releases the lock a moment after the rotation has completed.
    let second = '';
    const start = () => api.createOperation({ cluster: 'lab', targets: ['talos', 'kubernetes'] });
    await expect.poll(async () => (second = (await start()).operation.name)).not.toBe('');
    await completeElsewhere(second);
    await setHidden(page, false);

    expect([await works(earlier), await works(await tab.download('Download kubeconfig'))]).toEqual([false, true]);
    expect(tab.problems).toEqual([]);
  });
});
