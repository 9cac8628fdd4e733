import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { makeFolder } from '../../../../pkg/files/index.ts';
import { askLab, currentTalosconfigPath, type LabStatus } from '../../../lab/index.ts';
import type { Invocation } from '../../command.ts';
import type { ExitName } from '../../exit-codes.ts';
import { labDirectory } from './lab-of.ts';

/**
 * `ichor lab shell`: opens the user's shell in the lab's directory, with `ichor`, TALOSCONFIG and KUBECONFIG set up.
 */
export async function shell(invocation: Invocation): Promise<ExitName> {
  const { environment, output } = invocation;
  const directory = labDirectory(invocation, invocation.argument);
  const { controller } = await askLab<LabStatus>(directory, { do: 'status' });
  const program = environment.env.SHELL ?? '/bin/sh';
  const programs = await ownProgram(directory, environment.program);
  const current = currentTalosconfigPath(directory);
  output.say(`Opened a shell for the lab in ${directory}. Type exit to leave.`);
  const child = spawn(program, [], {
    cwd: directory,
    stdio: 'inherit',
    env: {
      ...environment.env,
      PATH: [programs, environment.env.PATH].filter((each) => each !== undefined).join(delimiter),
      TALOSCONFIG: existsSync(current) ? current : join(directory, 'talosconfig'),
      KUBECONFIG: controller?.kubeconfig ?? join(directory, 'kubeconfig'),
    },
  });
  await new Promise<void>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', () => resolve());
  });
  return 'ok';
}

/**
 * Creates a folder with an `ichor` launcher for the running program, which may have been started as
 * `node dist/ichor.js`. The folder is removed with the lab.
 */
async function ownProgram(directory: string, program: readonly string[]): Promise<string> {
  const folder = join(directory, 'lab', 'bin');
  await makeFolder(folder);
  const words = program.map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(' ');
  await writeFile(join(folder, 'ichor'), `#!/bin/sh\nexec ${words} "$@"\n`, { mode: 0o700 });
  return folder;
}
