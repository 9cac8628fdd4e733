import { readTalosconfigFile, writeTalosconfigFile } from '../../pkg/talos/index.ts';
import type { ChangeEndpoints } from './model.ts';

/** Changes the endpoints of one context of a talosconfig file. */
export function endpointsInTalosconfig(path: string, context: string): ChangeEndpoints {
  return async (change) => {
    const config = await readTalosconfigFile(path);
    const selected = config.contexts[context];
    if (selected === undefined) throw new Error(`${path} has no context "${context}"`);
    const contexts = { ...config.contexts, [context]: { ...selected, endpoints: change(selected.endpoints) } };
    await writeTalosconfigFile(path, { ...config, contexts });
    return selected.endpoints;
  };
}
