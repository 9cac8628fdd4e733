import { readdir } from 'node:fs/promises';
import { LabError, readLabRecord, releaseDirectory, stopLab } from '../../../lab/index.ts';
import type { Invocation } from '../../command.ts';
import type { ExitName } from '../../exit-codes.ts';
import { labDirectory } from './lab-of.ts';

/** How long to wait for the lab process to stop. */
const END_MS = 15_000;

/** `ichor lab down`: also tidies up after a lab whose process was killed. */
export async function down(invocation: Invocation): Promise<ExitName> {
  const { output } = invocation;
  const directory = labDirectory(invocation, invocation.argument);
  const found = await readLabRecord(directory);
  if (found?.isAlive === false) {
    await releaseDirectory(directory);
    const text = `the lab was not running; deleted its leftover files${await keptNote(directory)}`;
    await output.result({ directory, wasRunning: false }, text);
    return 'ok';
  }
  using _wait = invocation.environment.notices?.call('the lab to stop');
  // The lab process runs in real time, even if this command was given a fake clock.
  if (!(await stopLab(directory, AbortSignal.timeout(END_MS)))) {
    throw new LabError(
      'refused',
      `the lab in ${directory} did not stop within ${END_MS / 1000} s`,
      `If its process is still running, stop it: kill ${found?.record.process.pid}`,
    );
  }
  // A lab that died while it stopped has left files.
  await releaseDirectory(directory);
  await output.result(
    { directory, wasRunning: true },
    `the lab in ${directory} was stopped and its files were deleted${await keptNote(directory)}`,
  );
  return 'ok';
}

/** A line that names what the lab did not create and so left in its directory, such as etcd backups. */
async function keptNote(directory: string): Promise<string> {
  const names = await readdir(directory).catch((): string[] => []);
  return names.length === 0 ? '' : `\nNot deleted: ${names.join(', ')}`;
}
