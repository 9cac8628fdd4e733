import { join } from 'node:path';
import axe from 'axe-core';
import { type Browser, chromium, type Page } from 'playwright-core';
import { findProgram } from '../../support/programs.ts';

const WIDE = { width: 1440, height: 900 };
const LAPTOP = { width: 1366, height: 700 };
const NARROW = { width: 390, height: 800 };

/** Chromium from the PATH. It resolves no host name, so it can reach nothing but loopback. */
export function launchBrowser(): Promise<Browser> {
  const executablePath = findProgram('chromium');
  if (executablePath === undefined) throw new Error('needs chromium on the PATH');
  const quiet = ['gpu', 'quic', 'background-networking', 'component-update', 'sync'].map((name) => `--disable-${name}`);
  return chromium.launch({
    executablePath,
    args: [...quiet, '--no-first-run', '--no-proxy-server', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'],
  });
}

export interface Tab extends AsyncDisposable {
  readonly page: Page;
  /** Script errors, CSP violations, requests to other hosts, and whatever `inspect` found. */
  readonly problems: readonly string[];
  press(button: string): Promise<void>;
  /** Presses a button, then the button of the same name in the dialog that opens. */
  confirm(button: string): Promise<void>;
  see(text: string | RegExp): Promise<void>;
  /** Presses a button and resolves with the path of the download. */
  download(button: string): Promise<string>;
  /**
   * Runs axe in both themes and on a narrow screen, and checks that a laptop shows the main buttons.
   * Saves screenshots if ICHOR_SCREENSHOTS names a directory.
   */
  inspect(name: string): Promise<void>;
}

/** Opens a URL with an empty cache and storage. */
export async function openTab(browser: Browser, url: string): Promise<Tab> {
  const page = await browser.newPage({
    viewport: WIDE,
    ignoreHTTPSErrors: true,
    reducedMotion: 'reduce',
    locale: 'en-US',
  });
  const problems: string[] = [];
  page.setDefaultTimeout(120_000);
  page.on('pageerror', (error) => problems.push(error.message));
  page.on('console', (message) => {
    if (/Content Security Policy|Trusted/.test(message.text())) problems.push(message.text());
  });
  page.on('request', (request) => {
    if (new URL(request.url()).origin !== new URL(url).origin) problems.push(`request to ${request.url()}`);
  });
  await page.goto(url);
  async function showPage(cause: unknown): Promise<never> {
    throw new Error(`the page shows:\n${await page.locator('body').ariaSnapshot()}\n${problems.join('\n')}`, { cause });
  }
  const press = (name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();
  return {
    page,
    problems,
    press,
    async confirm(name) {
      await press(name);
      await page.getByRole('alertdialog').getByRole('button', { name }).click();
    },
    see: (text) => page.getByText(text).first().waitFor().catch(showPage),
    async download(name) {
      const [download] = await Promise.all([page.waitForEvent('download'), press(name)]).catch(showPage);
      return download.path();
    },
    async inspect(name) {
      problems.push(...(await inspect(page, name)));
    },
    [Symbol.asyncDispose]: () => page.close(),
  };
}

/** Fills in a field and submits its form. */
export async function enter({ page }: Tab, field: string, value: string): Promise<void> {
  await page.getByLabel(field, { exact: true }).fill(value);
  await page.keyboard.press('Enter');
}

/** Tells a page that its tab has gone to the background, or has come back. Headless Chromium hides no tab. */
export async function setHidden(page: Page, isHidden: boolean): Promise<void> {
  await page.evaluate(`
    Object.defineProperty(document, 'hidden', { value: ${isHidden}, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  `);
}

const FIND_PROBLEMS = `axe.run({ resultTypes: ['violations'], preload: false }).then(({ violations }) => [
  ...violations.map(({ id, nodes }) => id + ' at ' + nodes[0].html),
  ...(document.documentElement.scrollWidth > innerWidth ? ['scrolls sideways'] : []),
])`;

/** Finds words that break across two lines. Digests, addresses and other strings of over 20 characters may break. */
const FIND_SPLIT_WORDS = `(() => {
  const found = [];
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const text = walker.currentNode.data.replaceAll(/[^\\s-]{21,}/g, (run) => ' '.repeat(run.length));
    for (const word of text.matchAll(/[A-Za-z0-9]{2,}/g)) {
      const range = new Range();
      range.setStart(walker.currentNode, word.index);
      range.setEnd(walker.currentNode, word.index + word[0].length);
      const tops = [...range.getClientRects()].filter(({ width }) => width > 0).map(({ top }) => top);
      if (Math.max(...tops) - Math.min(...tops) > 8) found.push('splits the word ' + word[0]);
    }
  }
  const cut = [...document.querySelectorAll('.card')].filter((card) => card.scrollWidth > card.clientWidth + 1);
  return [...found, ...cut.map((card) => 'cuts off the card ' + card.textContent.slice(0, 20))];
})()`;

/** Finds the main buttons of the open dialog, or else of the page, that need scrolling. */
const FIND_HIDDEN_BUTTONS = `(() => {
  for (const each of document.querySelectorAll('html, .react-aria-ModalOverlay')) each.scrollTop = 0;
  const main = (document.querySelector('.modal') ?? document).querySelectorAll('.button:is(.primary, .destructive), .pinned .button');
  return [...main]
    .filter((button) => button.getBoundingClientRect().bottom > innerHeight)
    .map((button) => 'needs scrolling to ' + button.textContent);
})()`;

async function inspect(page: Page, name: string): Promise<string[]> {
  const problems: string[] = [];
  const directory = process.env.ICHOR_SCREENSHOTS;
  if (await page.evaluate('typeof axe === "undefined"')) await page.evaluate(axe.source);
  await page.setViewportSize(LAPTOP);
  problems.push(...(await page.evaluate<string[]>(FIND_HIDDEN_BUTTONS)).map((problem) => `${name}: ${problem}`));
  if (directory) await page.screenshot({ path: join(directory, `${name}-laptop.png`), caret: 'initial' });
  for (const look of ['narrow', 'dark', 'light']) {
    await page.setViewportSize(look === 'narrow' ? NARROW : WIDE);
    await page.emulateMedia({ colorScheme: look === 'dark' ? 'dark' : 'light' });
    if (directory)
      await page.screenshot({ path: join(directory, `${name}-${look}.png`), fullPage: true, caret: 'initial' });
    for (const script of [FIND_PROBLEMS, FIND_SPLIT_WORDS])
      problems.push(...(await page.evaluate<string[]>(script)).map((problem) => `${name} (${look}): ${problem}`));
  }
  return problems;
}
