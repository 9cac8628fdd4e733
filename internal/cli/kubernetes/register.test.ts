import { expect, it } from 'vitest';
import { aCliEnvironment } from '../../../test/builders/cli.ts';
import { runCli } from '../run-cli.ts';

it.each([
  ['http://me:hunter2@bastion:3128', 'cannot hold a user name or password'],
  ['http://bastion/?token=hunter2', 'expected http://'],
  ['ftp://bastion', 'expected http://'],
  ['bastion:3128', 'expected http://'],
  ['socks5://bastion:70000', 'expected http://'],
])('refuses --proxy-url %s before it connects, and does not repeat it', async (url, why) => {
  const { environment, printed } = aCliEnvironment();

  expect(await runCli(['cluster', 'register', '--proxy-url', url], environment)).toBe(2);

  expect(printed.stderr).toContain(why);
  expect(printed.stderr).not.toMatch(/bastion|hunter2/);
});
