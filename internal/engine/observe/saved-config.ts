import {
  isTalosError,
  type MachineConfiguration,
  STATE_VOLUME,
  type TalosErrorKind,
  type TalosMachine,
} from '../../../pkg/talos/index.ts';
import { type SavedConfigReading, UNKNOWN_DIGEST } from '../../rotation/node-disk.ts';
import { digestOf } from './standing.ts';

const CONFIG_FILE = '/system/state/config.yaml';

/** The timeout for reading the config file. In the default two minutes, the rest of the observation would go stale. */
const FILE_DEADLINE_MS = 10_000;

/** The Talos errors that mean that a file is missing or hidden. */
const NO_FILE: readonly TalosErrorKind[] = ['not-found', 'unsupported', 'refused', 'permission'];

/** The config file on STATE. Talos 1.12 and later hides it, except in a container. */
export async function readConfigFile(client: TalosMachine): Promise<string | undefined> {
  return (await orAbsent(NO_FILE, client.readFile(CONFIG_FILE, { deadlineMs: FILE_DEADLINE_MS })))?.toString('utf8');
}

/** The config that was last stored for the next boot, if the node shows it. Talos 1.9 has only the file. */
export async function readStoredConfig(client: TalosMachine): Promise<string | undefined> {
  const persistent = await orAbsent(['not-found'], client.configuration('persistent'));
  return persistent?.config.expose() ?? readConfigFile(client);
}

/**
 * Finds the config for the node's next boot. If the file is hidden, the `persistent` resource is used instead. An apply
 * writes that resource before the active one, so it is read after `active`.
 */
export async function readSavedConfig(
  client: TalosMachine,
  active: MachineConfiguration & { readonly digest: string },
  file: string | undefined,
): Promise<SavedConfigReading> {
  const running = active.config.expose();
  if (file === running) return { keptDigest: active.digest };
  const [persistent, stateProblem] = await Promise.all([
    orAbsent(['not-found'], client.configuration('persistent')),
    readStateProblem(client),
  ]);
  const stored = persistent?.config.expose();
  const problem = stateProblem === undefined ? {} : { stateProblem };
  if (file !== undefined)
    return { keptDigest: digestOf(file), ...(stored === running && { isSaving: true }), ...problem };
  const hidden = { hidesState: true, ...problem } as const;
  if (stored !== undefined) return { keptDigest: stored === running ? active.digest : digestOf(stored), ...hidden };
  // With no `persistent` resource, a config version above 1 means that a trial was applied, so the saved config is
  // unknown. A boot from disk leaves version 1, and any other apply creates that resource.
  return active.version > 1n ? { keptDigest: UNKNOWN_DIGEST, ...hidden } : hidden;
}

/** Reports a STATE volume that is missing or has failed. Its other phases occur in a normal boot or shutdown. */
async function readStateProblem(client: TalosMachine): Promise<string | undefined> {
  const volume = (await orAbsent(['unsupported'], client.get(STATE_VOLUME)))?.spec;
  if (volume?.phase === 'missing') return 'is missing';
  if (volume?.phase === 'failed') return volume.error === '' ? 'has failed' : `has failed: ${volume.error}`;
  return undefined;
}

/** The answer, or `undefined` if the call fails in one of these ways. */
export async function orAbsent<T>(kinds: readonly TalosErrorKind[], call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (isTalosError(error, ...kinds)) return undefined;
    throw error;
  }
}
