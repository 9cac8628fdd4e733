import { join } from 'node:path';
import {
  contextTrusting,
  parseTalosconfig,
  refuseOmniContext,
  type Talosconfig,
  writeTalosconfig,
} from '../../../pkg/talos/index.ts';
import { editYaml, listAt, parseYaml, stringAt } from '../../../pkg/yaml/index.ts';
import { StoreError } from '../error.ts';
import type { StoreFileSystem } from '../files/file-system.ts';
import { credentialPath } from '../files/layout.ts';
import { readingFile, readTextFile } from '../files/text-file.ts';

/** Where to look for the talosconfig of a cluster directory. */
export interface TalosconfigSearch {
  readonly files: StoreFileSystem;
  readonly directory: string;
  /** The talosconfig that talosctl would use. */
  readonly defaultTalosconfig: string | undefined;
  /** Fingerprints of the CAs that this cluster has or had. */
  readonly knownCas: () => Promise<readonly string[]>;
}

/**
 * A talosconfig with this cluster's context selected. No file changes. A fresh clone has no talosconfig, so the user's
 * default one is tried next, and then the control plane addresses in `talconfig.yaml` or `topf.yaml`.
 */
export async function findTalosconfig(search: TalosconfigSearch): Promise<string> {
  const path = credentialPath(search.directory, 'talosconfig');
  const text = await readTextFile(search.files, path);
  if (text === undefined) {
    const found = (await fromDefault(search)) ?? (await fromInventory(search));
    if (found !== undefined) return writeTalosconfig(found);
    throw new StoreError('missing', path, "not found. Copy this cluster's talosconfig here, or set TALOSCONFIG");
  }
  const config = parseTalosconfig(text, path);
  const isOnlyChoice = Object.keys(config.contexts).every((name) => name === config.context);
  const name = isOnlyChoice ? config.context : (contextTrusting(config, await search.knownCas()) ?? config.context);
  const context = config.contexts[name];
  if (context !== undefined) refuseOmniContext(context, path, name);
  return name === config.context ? text : editYaml(text, [{ path: ['context'], value: name }]);
}

/** The path of the talosconfig that {@link findTalosconfig} reads, for messages. */
export async function talosconfigSource({ files, directory, defaultTalosconfig }: TalosconfigSearch): Promise<string> {
  const own = credentialPath(directory, 'talosconfig');
  return (await files.facts(own).catch(() => undefined)) === undefined ? (defaultTalosconfig ?? own) : own;
}

async function fromDefault(search: TalosconfigSearch): Promise<Talosconfig | undefined> {
  const path = search.defaultTalosconfig;
  const text = path && (await readTextFile(search.files, path));
  if (!path || !text) return undefined;
  const config = parseTalosconfig(text, path);
  const name = contextTrusting(config, await search.knownCas()) ?? '';
  const context = config.contexts[name];
  return context?.endpoints.length ? { context: name, contexts: { [name]: context } } : undefined;
}

async function fromInventory({ files, directory }: TalosconfigSearch): Promise<Talosconfig | undefined> {
  for (const path of ['talconfig.yaml', 'topf.yaml'].map((name) => join(directory, name))) {
    const text = (await readTextFile(files, path)) ?? '';
    const endpoints = readingFile(path, () => listAt(parseYaml(text, 'failsafe'), 'nodes'))
      .filter((node) =>
        /^(true|yes|control-plane)$/i.test(stringAt(node, 'controlPlane') ?? stringAt(node, 'role') ?? ''),
      )
      .flatMap((node) =>
        (stringAt(node, 'ipAddress') ?? stringAt(node, 'ip') ?? stringAt(node, 'host') ?? '').split(','),
      )
      .map((address) => address.trim())
      // Skips template variables and encrypted values.
      .filter((address) => /^[\w.:-]+$/.test(address));
    if (endpoints.length === 0) continue;
    return {
      context: 'nodes',
      contexts: { nodes: { endpoints, nodes: [], trust: [], credentials: undefined, rest: {} } },
    };
  }
  return undefined;
}
