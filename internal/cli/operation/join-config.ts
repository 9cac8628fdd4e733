import { resolve } from 'node:path';
import { shellQuote } from '../../../pkg/files/index.ts';
import { fitTalosconfig } from '../../operations/backup/fit-talosconfig.ts';
import { isPlainFileThere, readPrivateFile, writeKeyFile } from '../../operations/handoff/private-file.ts';
import { joinConfig } from '../../operations/recovery/nodes/join-config.ts';
import type { StrandedRotation } from '../../store/stranded-rotation.ts';
import { CliError } from '../cli-error.ts';
import { type Invocation, text } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { openTarget } from '../open-target.ts';
import { refuseOwnFile } from '../own-files.ts';
import { namedOperation } from './named-operation.ts';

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
  const ports = { store: target.store, connections: await environment.connections(), clock: environment.clock };
  const config = await joinConfig(ports, await namedOperation(invocation, target), { text: given, path: source });
  const { role, operation, isFromStore, stranded } = config;
  const stage = operation?.status.stage ?? null;
  if (operation !== undefined && isFromStore)
    output.say(`note: no control plane answers, so the config has the secrets of the stored stage, ${stage}`);
  if (stranded !== undefined) {
    output.say(`note: no control plane answers. ${STRANDED_NOTES[stranded.stage]}`);
    const updated = await fitTalosconfig(ports, target.directory, stranded);
    if (updated !== undefined) output.say(`note: updated ${updated}, so that it works with this config`);
  }
  // This comes last, so that the command can be repeated after a refusal.
  await writeKeyFile(path, config.text);
  await output.result(
    { path, role, stage },
    [
      `Wrote a ${role} config with the current secrets to ${path}. It holds secrets: delete it when the node has joined.`,
      'Boot the node in maintenance mode, then run:',
      `  talosctl apply-config --insecure --nodes ADDRESS --file ${shellQuote(path)}`,
      ...(isFromStore && role === 'controlplane' ? RECOVERY : []),
    ].join('\n'),
  );
  return 'ok';
}

const STRANDED_NOTES: Readonly<Record<StrandedRotation['stage'], string>> = {
  Before: 'The rotation was aborted, so the config has its old CAs and keys',
  Issuing:
    'No decrypted snapshot shows how the rotation ended, so the config uses its new CAs and keys, and accepts the old ones',
  Dropping: 'The rotation has completed, so the config has its new secrets',
};

const RECOVERY = [
  'If etcd is lost too, restore it from a backup (ichor etcd backup decrypt), and then continue the rotation:',
  '  talosctl bootstrap --nodes ADDRESS --recover-from SNAPSHOT',
];
