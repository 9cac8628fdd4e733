import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { aFolder } from '../../test/builders/cli.ts';
import { stopLab } from './control-client.ts';
import { serveControl } from './control-server.ts';
import { claimDirectory, releaseDirectory } from './lab-directory.ts';

/** A lab's directory and control socket. The test takes the steps of its stop. */
async function aStoppingLab() {
  const folder = aFolder();
  const asked = Promise.withResolvers<void>();
  await claimDirectory(folder.path, 0);
  const control = await serveControl({ directory: folder.path, status: () => ({}) }, asked.resolve);
  onTestFinished(async () => {
    await control.close();
    folder[Symbol.dispose]();
  });
  const deadline = new AbortController();
  const stopped = stopLab(folder.path, deadline.signal);
  await asked.promise;
  return { directory: folder.path, control, deadline, stopped };
}

it('waits until the lab closes its socket, whatever its directory looks like before', async () => {
  const { directory, control, stopped } = await aStoppingLab();

  await releaseDirectory(directory);
  expect(await Promise.race([stopped, sleep(200, 'waiting')])).toBe('waiting');
  await control.close();

  expect(await stopped).toBe(true);
});

it('gives up on a lab that does not finish by the deadline', async () => {
  const { deadline, stopped } = await aStoppingLab();

  deadline.abort();

  expect(await stopped).toBe(false);
});
