import { readTalosconfigFile } from '../../pkg/talos/index.ts';
import { commandLine } from '../store/command-line.ts';
import { talosconfigCopies } from '../store/directory/talosconfig-copies.ts';
import type { CliEnvironment } from './environment.ts';

/** Names the talosconfigs that hand-offs have left in the home directory. A lost directory cannot say which is its own. */
export async function copiesAdvice({ homeDirectory }: CliEnvironment): Promise<string[]> {
  const lines: string[] = [];
  for (const path of await talosconfigCopies(homeDirectory)) {
    const config = await readTalosconfigFile(path).catch(() => undefined);
    if (config === undefined) continue;
    const command = commandLine(['cluster', 'import', '--dir', 'NEW_DIRECTORY', '--talosconfig', path]);
    lines.push(`For ${config.context} (${config.contexts[config.context]?.endpoints.join(', ')}), run: ${command}`);
  }
  const heading = 'If the current keys are lost, import the cluster with the talosconfig that its hand-off left here.';
  return lines.length === 0 ? [] : [heading, ...lines];
}
