import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { startLab } from '../../../internal/lab/lab.ts';
import { aFolder } from '../../builders/cli.ts';
import { launchBrowser, openTab } from '../../real/ui/browser.ts';
import { LAB } from '../../real/ui/journey.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { HAS_PSEUDO_TERMINAL, onPseudoTerminal } from '../../support/pseudo-terminal.ts';
import { describeReal } from '../../support/real.ts';
import { output, run } from '../../support/run.ts';
import { startUi } from './start-ui.ts';

/** A lab with `ichor ui` and a tab. `command` gives the arguments of Node.js that run the CLI on the same directory. */
async function aSite() {
  await using stack = new AsyncDisposableStack();
  const home = stack.use(aFolder()).path;
  const directory = join(home, 'lab');
  stack.use(await startLab({ ...LAB, workers: 0, directory }));
  const browser = stack.use(await launchBrowser());
  const ui = stack.use(await startUi(directory));
  const tab = stack.use(await openTab(browser, ui.url));
  const [url] = ui.url.split('/#token=');
  const program = await builtIchor({ withUi: true });
  const command = (line: string) => [program, ...line.split(' '), '--dir', directory];
  const ichor = async (line: string) => (await run(process.execPath, command(line), { env: { HOME: home } })).stdout;
  async function openRotation(): Promise<void> {
    await tab.page.goto(`${url}/clusters/-/lab`);
    await tab.page.getByRole('link', { name: 'View rotation' }).click();
  }
  return Object.assign(stack.move(), { home, tab, command, ichor, openRotation });
}

describeReal('ichor ui beside the CLI, in Chromium', { programs: ['chromium'] }, () => {
  it.skipIf(!HAS_PSEUDO_TERMINAL)('ends the prompt for a hand-off that the page completes', async () => {
    await using site = await aSite();
    const { tab, home, command } = site;
    const line = command('cluster rotate --only talos --follow --settle 1s');
    using rotation = onPseudoTerminal([process.execPath, ...line], { columns: 120, home });
    await rotation.shows(/\[y\/N]$/);
    rotation.type('y\r');
    await rotation.shows(/Complete the hand-off[\s\S]*\[y\/N]$/);

    await site.openRotation();
    await tab.download('Download talosconfig');
    await tab.download('Download kubeconfig');
    await tab.confirm('Complete hand-off');

    await tab.see('The Talos CA was replaced');
    expect(await rotation.exitCode).toBe(0);
    expect(rotation.screen().rows).toContain('The hand-off was completed elsewhere, so the rotation continues.');
    await tab.inspect('prompt-ended');
    expect(tab.problems).toEqual([]);
  });

  it('asks for the approval of new keys, with a command that its lock does not refuse', async () => {
    await using site = await aSite();
    const { tab, ichor } = site;
    expect(await ichor('cluster rotate --only etcd-encryption --await-approval --yes')).toContain('--approve');
    await tab.page.getByRole('link', { name: 'lab', exact: true }).click();
    await tab.see('The new keys are waiting for approval');
    await tab.inspect('approval-cluster');
    await site.openRotation();
    await tab.see('Waiting for approval');
    expect(await tab.page.getByText('Stopped').count()).toBe(0);

    // After a resume, the UI's own process runs the rotation up to the approval.
    await tab.press('Pause');
    await tab.press('Resume');
    const status = tab.page.getByRole('status').filter({ hasText: /--approve/, hasNotText: 'Ctrl-C' });
    const printed = await status.locator('code', { hasText: '--approve' }).textContent();
    await tab.inspect('approval');

    await output(process.execPath, [await builtIchor({ withUi: true }), ...printed.split(' ').slice(1)]);
    await tab.see('The encryption key was replaced');
    expect(tab.problems).toEqual([]);
  });

  it.runIf(process.platform === 'linux')('says that the process of a rotation is suspended', async () => {
    await using site = await aSite();
    const { tab, home, command, ichor } = site;
    const line = command('cluster rotate --only talos --follow --settle 1s');
    await using stack = new AsyncDisposableStack();
    expect(await ichor('cluster rotate --only talos --yes')).toContain('To complete the hand-off');
    const child = spawn(process.execPath, line, { stdio: ['ignore', 'pipe', 'pipe'], env: { HOME: home } });
    const closed = once(child, 'close');
    stack.defer(async () => void (child.kill('SIGKILL') && (await closed)));
    await once(child.stdout, 'data');
    await site.openRotation();
    await tab.see('Action required');

    child.kill('SIGSTOP');

    await tab.see(`kill -CONT ${child.pid}`);
    expect(await tab.page.getByRole('button', { name: 'Resume' }).count()).toBe(0);
    await tab.inspect('suspended');
    expect(await ichor('cluster status')).toContain('is suspended');
    child.kill('SIGCONT');
    await tab.see('Action required');
    expect(tab.problems).toEqual([]);
  });
});
