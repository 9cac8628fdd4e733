import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { folderOf } from '../../support/folder.ts';
import { machineDirectory } from '../layout.ts';
import { waitFor } from '../wait.ts';
import { withConsole, withVmConsole } from './console.ts';

const timeOut = () => waitFor('the boot', 0, () => false, 1);

it("adds the end of a VM's console to a timeout, and nothing for a container", async () => {
  const printed = `first line\n${'booting\n'.repeat(100)}Kernel panic\n`;
  await using folder = await folderOf({});
  const directory = machineDirectory(folder.path, 'cp1');
  await mkdir(directory, { recursive: true });
  await writeFile(join(directory, 'console.log'), printed);
  const messageOf = (vm) => withVmConsole({ vm, directory: folder.path }, timeOut()).catch(({ message }) => message);

  expect(await messageOf({})).toMatch(/^gave up waiting for the boot.*\n.*console:\n(booting\n)+Kernel panic$/);
  expect(await messageOf(undefined)).toMatch(/^gave up waiting for the boot.*$/);
});

it.each([
  ['empty', { log: '' }],
  ['unreadable', {}],
])('keeps the error if the console is %s', async (state, files) => {
  await using folder = await folderOf(files);

  await expect(withConsole(join(folder.path, 'log'), timeOut())).rejects.toThrow(RegExp(`gave up.*\\(${state}`, 's'));
});
