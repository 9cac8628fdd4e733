import { existsSync } from 'node:fs';
import { readTalosconfigFile, writeTalosconfigFile } from '../../pkg/talos/index.ts';
import type { ChangeEndpoints } from './model.ts';

/**
 * Changes the endpoints of one context of a talosconfig file. The copies of an unfinished hand-off change too, because
 * a resume or an abort puts one of them in its place.
 */
export function endpointsInTalosconfig(path: string, context: string): ChangeEndpoints {
  return async (change) => {
    const previous = await changeFile(path, context, change);
    if (previous === undefined) throw new Error(`${path} has no context "${context}"`);
    for (const copy of [`${path}.new`, `${path}.old`].filter(existsSync)) await changeFile(copy, context, change);
    return previous;
  };
}

async function changeFile(
  path: string,
  context: string,
  change: Parameters<ChangeEndpoints>[0],
): Promise<readonly string[] | undefined> {
  const config = await readTalosconfigFile(path);
  const selected = config.contexts[context];
  if (selected === undefined) return undefined;
  const contexts = { ...config.contexts, [context]: { ...selected, endpoints: change(selected.endpoints) } };
  await writeTalosconfigFile(path, { ...config, contexts });
  return selected.endpoints;
}
