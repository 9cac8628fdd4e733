import { resolve } from 'node:path';
import { askLab, type ChangedNode, type NodeChange } from '../../../lab/index.ts';
import { readPrivateFile } from '../../../operations/handoff/private-file.ts';
import { CliError } from '../../cli-error.ts';
import { type Invocation, text } from '../../command.ts';
import type { ExitName } from '../../exit-codes.ts';
import { labDirectory } from './lab-of.ts';

/** `ichor lab add`, `ichor lab replace` and `ichor lab move` */
export async function changeNodes(invocation: Invocation, verb: NodeChange['do']): Promise<ExitName> {
  const { argument = '', secondArgument: name, output } = invocation;
  const config = await configOf(invocation);
  const change: NodeChange =
    verb === 'add' ? { do: verb, role: argument, config } : { do: verb, machine: argument, name, config };
  const node = await askLab<ChangedNode>(labDirectory(invocation), change);
  await output.result(node, `${node.name} boots at ${node.address}`);
  return 'ok';
}

async function configOf({ options, environment }: Invocation): Promise<string | undefined> {
  const file = text(options, 'config');
  if (file === undefined) return undefined;
  const path = resolve(environment.workingDirectory, file);
  const config = await readPrivateFile(path);
  if (config === undefined) throw new CliError('usage', `${path} does not exist`);
  return config;
}
