import { exec } from 'node:child_process';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { Encrypter, generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect, it } from 'vitest';
import { startLab } from '../../../internal/lab/lab.ts';
import { shellQuote } from '../../../pkg/files/index.ts';
import { aFolder } from '../../builders/cli.ts';
import { launchBrowser, openTab } from '../../real/ui/browser.ts';
import { checkResource, finish, LAB, planAndStart } from '../../real/ui/journey.ts';
import { apiClient } from '../../support/api-client.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { describeReal } from '../../support/real.ts';
import { startUi } from './start-ui.ts';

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
      await tab.see(
        'If ichor ui has stopped, its rotation has stopped too. Start ichor ui again, and open the new link',
      );
      expect(await tab.page.locator('.page-head .badge').allTextContents()).toEqual(['Unknown']);
      await tab.inspect('reconnecting');
      expect(tab.problems).toEqual([]);
    }

    await using ui = await startUi(directory);
    await using tab = await openTab(browser, ui.url);
    await tab.page.getByRole('link', { name: 'View rotation' }).click();
    await tab.see('the rotation continues when you complete the hand-off');
    await tab.press('Pause');
    await tab.press('Resume');
    await finish(tab, lab, { selection: ['--dir', directory], user: 'operator@' });

    await expect
      .poll(async () => (await readdir(directory)).filter((name) => /config\.(old|new)$/.test(name)), {
        timeout: 60_000,
      })
      .toEqual([]);
  });

  it('marks a late node, ends an abort, and prints commands that open an encrypted bundle', {
    timeout: 600_000,
  }, async () => {
    using folder = aFolder();
    const [directory, keyFile] = [join(folder.path, 'lab'), join(folder.path, 'my key')];
    await using lab = await startLab({ ...LAB, controlPlanes: 3, directory });
    const [identity, encrypter] = [await generateX25519Identity(), new Encrypter()];
    encrypter.addRecipient(await identityToRecipient(identity));
    const bundle = join(directory, 'secrets.yaml');
    await writeFile(bundle, await encrypter.encrypt(await readFile(bundle)));
    await writeFile(keyFile, identity, { mode: 0o600 });
    await using browser = await launchBrowser();
    await using ui = await startUi(directory, '--identity', relative('.', keyFile));
    await using tab = await openTab(browser, ui.url);
    const { page } = tab;
    const ichor = [process.execPath, await builtIchor({ withUi: true })].map(shellQuote).join(' ');
    async function runShown(command: string): Promise<void> {
      const line = await page.locator('.command code', { hasText: command }).first().textContent();
      await promisify(exec)(line.replace('ichor', ichor), { cwd: folder.path });
    }
    const [url, token] = ui.url.split('/#token=');
    const api = apiClient(url, { token });
    const { operation } = await api.createOperation({
      cluster: 'lab',
      targets: ['talos', 'kubernetes', 'talos-token'],
    });
    const target = { cluster: 'lab', name: operation.name };
    await expect
      .poll(async () => (await api.getOperation(target)).operation.stage, { timeout: 120_000 })
      .toBe('Accepting');

    lab.break('etcd-stop', 'cp2');
    await page.getByRole('link', { name: 'View rotation' }).click();
    await page.getByRole('row', { name: /cp2.*Overdue/ }).waitFor();
    expect(await page.locator('[role=status] .warning').textContent()).toContain('cp2');
    await tab.inspect('late');
    await tab.press('Pause');
    lab.mend();
    await runShown('operation resume');
    await tab.see('Action required');

    await tab.confirm('Abort');
    await tab.see('The abort is complete');
    await page.reload();
    await tab.see('The cluster keeps its previous values of: Talos API CA, Kubernetes API CA.');
    await tab.see('Replaced, and not rolled back: Talos join token.');
    await tab.inspect('aborted');
    await runShown('etcd backup now');

    await page.getByRole('link', { name: 'Go to the cluster' }).click();
    const banner = page.getByText('The backup of the secrets bundle is out of date');
    await banner.waitFor();
    await runShown('bundle-export');
    await banner.waitFor({ state: 'detached' });
    expect(tab.problems).toEqual([]);
  });

  it('rotates a choice of secrets after a leak', async () => {
    using folder = aFolder();
    const directory = join(folder.path, 'lab');
    await using _lab = await startLab({ ...LAB, directory });
    const leaked = await readFile(join(directory, 'secrets.yaml'), 'utf8');
    await using browser = await launchBrowser();
    await using ui = await startUi(directory);
    await using tab = await openTab(browser, ui.url);
    const { page } = tab;
    await page.getByRole('link', { name: 'lab', exact: true }).click();
    await tab.see('Cluster identity');
    await tab.inspect('cluster');
    await tab.press('Rotate');
    await page.getByText('After a leak').click();
    const boxes = page.getByRole('group', { name: 'Targets' }).getByRole('checkbox', { checked: true });
    await expect.poll(() => boxes.count()).toBe(9);

    await page.setViewportSize({ width: 1280, height: 860 });
    await tab.press('Review plan');
    await tab.see(/^w1 \(127\./);
    const last = await page.getByText(/^w1 \(127\./).boundingBox();
    expect(last.y + last.height).toBeLessThan(860);
    // The only flag is that of the backup's command.
    expect((await page.getByRole('dialog').textContent()).match(/--[a-z-]+/g)).toEqual(['--dir']);
    await tab.see(/^reboot one at a time: cp1 \(skipped for a node that already serves/);
    await tab.inspect('plan-leak');
    await tab.press('Back');

    for (const title of ['Talos API CA', 'Kubernetes API CA', 'etcd CA', 'Aggregator CA', 'Service account key'])
      await page.getByRole('dialog').getByText(title, { exact: true }).click();
    await tab.see('Some secrets are not selected');
    await tab.inspect('start-all');
    await tab.press('Review plan');
    await tab.see(/^w1 \(127\./);
    await tab.press('Start rotation');
    await tab.see('Rotation after a leak');
    await tab.see('Report (JSON)');
    await tab.see('Next steps');
    await tab.inspect('completed-leak');
    await checkResource(tab, 'Done', [leaked, await readFile(join(directory, 'secrets.yaml'), 'utf8')]);

    const { report } = JSON.parse(await readFile(await tab.download('Report (JSON)'), 'utf8'));
    expect(report.replaced.map(({ target }: { target: string }) => target)).toEqual([
      'etcd-encryption',
      'talos-token',
      'bootstrap-token',
      'cluster-identity',
    ]);
    expect(await page.getByRole('row', { name: /^w1/ }).getByRole('cell').allTextContents()).toEqual([
      'Done',
      ...Array(3).fill('Not affected'),
    ]);
    expect(tab.problems).toEqual([]);
  });
});
