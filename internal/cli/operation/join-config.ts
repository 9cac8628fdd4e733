import { resolve } from 'node:path';
import { shellQuote } from '../../../pkg/files/index.ts';
import { isPlainFileThere, readPrivateFile, writeKeyFile } from '../../operations/handoff/private-file.ts';
import { joinConfig } from '../../operations/nodes/join-config.ts';
import { findOperation } from '../../operations/operations.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, text } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { openTarget } from '../open-target.ts';
import { refuseOwnFile } from '../own-files.ts';

/** `ichor operation join-config` */
export async function writeJoinConfig(invocation: Invocation): Promise<ExitName> {
  const { options, environment, output } = invocation;
  const [from, to] = [text(options, 'from'), text(options, 'to')];
  if (from === undefined || to === undefined)
    throw new CliError(
      'usage',
      '--from and --to are required',
      "Name the node's usual config, and a file for the result.",
    );
  const [source, path] = [resolve(environment.workingDirectory, from), resolve(environment.workingDirectory, to)];
  const given = await readPrivateFile(source);
  if (given === undefined) throw new CliError('usage', `${source} does not exist`);
  if (await isPlainFileThere(path))
    throw new CliError('refused', `${path} already exists`, 'Delete it, or choose another file. Nothing was changed.');
  await using target = await openTarget(invocation, { names: 'operation', bundle: true });
  await refuseOwnFile(path, target.directory);
  const { store } = target;
  const operation = await findOperation(store, invocation.argument);
  const ports = { store, connections: await environment.connections(), clock: environment.clock };
  const { text: config, role } = await joinConfig(ports, operation, { text: given, path: source });
  await writeKeyFile(path, config);
  const { stage } = operation.status;
  await output.result(
    { path, role, stage },
    [
      `Wrote a ${role} config with the current secrets to ${path}. It holds secrets: delete it when the node has joined.`,
      'Boot the node in maintenance mode, then run:',
      `  talosctl apply-config --insecure --nodes ADDRESS --file ${shellQuote(path)}`,
    ].join('\n'),
  );
  return 'ok';
}
