import { spawn } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { launchBrowser, openTab } from '../real/ui/browser.ts';
import { builtIchor } from '../support/built-ichor.ts';
import { output } from '../support/run.ts';
import { masked } from './blocks.ts';

/**
 * Matches the digest in the HTML comment above a screenshot. The digest covers the labels in the picture, so a stale
 * picture fails the nightly test.
 */
const DIGEST = /(?<=<!-- screenshot: )\w+(?= -->)/;

/** The parts of the page that are the same in every run. */
const LABELS = 'h1, h2, h3, th, button, [aria-current=step]';

export function withDigest(page: string, digest: string): string {
  if (!DIGEST.test(page)) throw new Error('the page has no screenshot comment');
  return page.replace(DIGEST, digest);
}

/** Takes a screenshot of the web UI at a rotation's hand-off, with a digest of its labels and Ichor's version. */
export async function takeScreenshot(directory: string): Promise<{ png: Uint8Array; digest: string }> {
  const program = await builtIchor({ withUi: true });
  await using stack = new AsyncDisposableStack();
  const server = spawn(process.execPath, [program, 'ui', '--dir', directory, '--settle', '1s'], {
    stdio: ['ignore', 'pipe', 'inherit'],
    env: { ...process.env, USER: 'operator' },
  });
  const closed = once(server, 'close');
  stack.defer(async () => {
    server.kill('SIGINT');
    await closed;
  });
  const [line] = await Promise.race([once(createInterface(server.stdout), 'line'), closed]);
  const tab = stack.use(await openTab(stack.use(await launchBrowser()), String(line).replace('Open ', '')));
  const { page } = tab;
  await page.getByRole('link', { name: 'View rotation' }).click();
  await page.getByRole('button', { name: 'Download talosconfig' }).waitFor();
  // The server reads the nodes in the background, so their table can appear last.
  await page.getByRole('rowheader', { name: 'cp1' }).waitFor();
  await page.setViewportSize({ width: 1360, height: 840 });
  await page.mouse.move(0, 0);
  const labels = masked((await page.locator(LABELS).allTextContents()).join('\n'));
  const version = await output(process.execPath, [program, '--version']);
  return { png: await page.screenshot(), digest: hash('sha256', version + labels).slice(0, 16) };
}
