import { readdir, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { type BundleCredentials, type BundleDocument, openBundle } from '../../pkg/bundle/index.ts';
import { readLimited, readProblem } from '../../pkg/files/index.ts';
import { type MachineConfigView, readMachineConfig, talosMinor } from '../../pkg/machineconfig/index.ts';
import {
  encodingOf,
  fieldAt,
  mapYamlError,
  parseDocuments,
  plainValue,
  stringAt,
  YAML_LIMITS,
} from '../../pkg/yaml/index.ts';
import type { Placement } from '../simulator/index.ts';
import { findBundle, RENDERED_DIRECTORY } from '../store/index.ts';
import {
  type Blueprint,
  type BlueprintOptions,
  CLUSTER_NAME,
  endpointUrl,
  placementsOf,
  slotsOf,
} from './blueprint.ts';
import { LabError } from './lab-error.ts';
import { type Copy, replaceKeys } from './replace-keys.ts';

/** The source of a rehearsal, which is a lab that copies a real cluster. */
export interface RehearsalOptions {
  /** A directory with `secrets.yaml` and machine configurations, or a bundle alone. */
  readonly from: string;
  /** Whether to replace the real cluster's keys, certificates and tokens with new ones. */
  readonly replaceKeys: boolean;
  /** The credentials that decrypt an encrypted bundle. */
  readonly credentials: BundleCredentials;
  /**
   * Reads the nodes of the running cluster, if the configs in the directory do not name them. Resolves with an empty
   * list if the cluster cannot be read.
   */
  readonly liveNodes?: (() => Promise<readonly LiveNode[]>) | undefined;
}

/** One node of the real cluster. */
export interface LiveNode {
  readonly name: string;
  readonly config: string;
  readonly talosVersion: string;
}

/** A rehearsal: its default node counts, and the secrets and configs that its nodes start with. */
export interface Rehearsal {
  readonly controlPlanes: number;
  readonly workers: number;
  /** Where the node counts come from: the running cluster, the machine configs, or the defaults. */
  readonly topology: 'cluster' | 'configs' | 'assumed';
  /** The oldest version in the running cluster, if it was read. */
  readonly talosVersion: string | undefined;
  blueprint(options: BlueprintOptions): Promise<Blueprint>;
}

/** One machine configuration that was found. */
interface Found {
  readonly file: string;
  readonly text: string;
  readonly view: MachineConfigView;
  /** Empty if the config has no hostname, which makes it a template for any node of its role. */
  readonly hostname: string;
}

/**
 * Reads the source of a rehearsal. Its files are copied and never changed. Errors: `directory` if the files are
 * inconsistent; BundleError and MachineConfigError if they cannot be parsed.
 */
export async function readRehearsal(options: RehearsalOptions): Promise<Rehearsal> {
  const { from } = options;
  const isFolder = (await stat(from).catch(() => missing(from))).isDirectory();
  const bundlePath = isFolder ? (findBundle(from) ?? missing(join(from, 'secrets.yaml'))) : from;
  const bytes = await readInput(bundlePath);
  const document = await openBundle(bytes, { ...options.credentials, path: bundlePath });
  const { found, live } = isFolder ? await findConfigs(options) : { found: [], live: [] };
  for (const each of found) checkFits(document, each);
  const planes = found.filter((each) => each.view.role === 'controlplane');
  const workers = found.filter((each) => each.view.role === 'worker');
  return {
    controlPlanes: countOf(planes, 3),
    // If the control plane configs have hostnames and there is no worker config, the cluster has no workers.
    workers: countOf(workers, namesNodes(planes) && workers.length === 0 ? 0 : 1),
    topology: live.length > 0 ? 'cluster' : namesNodes(found) ? 'configs' : 'assumed',
    talosVersion: live.map((each) => each.talosVersion).sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))[0],
    async blueprint(wanted) {
      checkVersion(found, wanted.talosVersion);
      let copy: Copy = { document, configurations: found.map((each) => each.text) };
      if (options.replaceKeys) copy = await replaceKeys(copy, wanted);
      const texts = new Map(found.map((each, index) => [each, copy.configurations[index] ?? each.text]));
      return {
        clusterName: found[0]?.view.clusterName ?? CLUSTER_NAME,
        bundle: copy.document,
        placements: place({ planes, workers, texts, bundle: copy.document, wanted }),
      };
    },
  };
}

/**
 * Finds the machine configs to copy. It prefers the user's own configs beside the bundle if they have hostnames, then
 * the running cluster's, then templates beside the bundle. Configs that Ichor generated come last: they may be stale.
 */
async function findConfigs({
  from,
  liveNodes,
}: RehearsalOptions): Promise<{ found: Found[]; live: readonly LiveNode[] }> {
  const beside = await configurationsIn(from);
  const live = namesNodes(beside) ? [] : ((await liveNodes?.()) ?? []);
  const running = live.map(({ name, config }) => ({
    file: name,
    text: config,
    view: readMachineConfig(config, name),
    hostname: name,
  }));
  const found =
    [running, beside].find((each) => each.length > 0) ?? (await configurationsIn(join(from, RENDERED_DIRECTORY)));
  return { found, live };
}

function namesNodes(found: readonly Found[]): boolean {
  return found.some(({ view }) => view.role === 'controlplane') && found.every(({ hostname }) => hostname !== '');
}

function readInput(path: string): Promise<Buffer> {
  return readLimited(path, YAML_LIMITS.bytes).catch((cause: unknown) => {
    throw new LabError('directory', `${path} ${readProblem(cause)}`, 'Check --from.');
  });
}

function missing(path: string): never {
  throw new LabError(
    'directory',
    `${path} cannot be read; expected a directory with secrets.yaml and machine configurations, or a secrets.yaml`,
    'Check --from.',
  );
}

/** Counts the nodes of a role. No config, or a single one without a hostname, gives the default count. */
function countOf(found: readonly Found[], usual: number): number {
  return found.length === 0 || (found.length === 1 && found[0]?.hostname === '') ? usual : found.length;
}

async function configurationsIn(directory: string): Promise<Found[]> {
  const found: Found[] = [];
  for (const name of (await readdir(directory).catch(() => [])).sort()) {
    if (!/\.ya?ml$/.test(name)) continue;
    const file = join(directory, name);
    const bytes = await readInput(file);
    const text = new TextDecoder(encodingOf(bytes)).decode(bytes);
    // Skip the other YAML files of a cluster directory: patches, secrets and Ichor's records.
    if (!/^machine:/m.test(text) || !/^\s+type:\s+["']?(controlplane|worker|init)/m.test(text)) continue;
    const hostname = mapYamlError(
      () => hostnameOf(text),
      ({ message }) => new LabError('directory', `${file} ${message}`),
    );
    found.push({ file, text, view: viewOf(text, file), hostname });
  }
  return found;
}

function viewOf(text: string, file: string): MachineConfigView {
  try {
    return readMachineConfig(text, file);
  } catch (error) {
    refuseRedacted(text, file);
    throw error;
  }
}

/** Talos redacts a secret as asterisks or REDACTED, and as the base64 of that where the field takes base64. */
function refuseRedacted(text: string, file: string): void {
  if (!/^ {1,8}(token|key): ["']?(\*{3}|<?redacted|KioqKioq|UkVEQUNURUQ)/im.test(text)) return;
  throw new LabError(
    'directory',
    `${file} has redacted secrets, so no node can run it`,
    'Replace it with the original, or move it out of the directory.',
  );
}

function hostnameOf(text: string): string {
  const documents = parseDocuments(text, 'failsafe').map(plainValue);
  const typed = documents.find((each) => fieldAt(each, 'kind') === 'HostnameConfig');
  const legacy = documents.find((each) => fieldAt(each, 'machine') !== undefined);
  return stringAt(typed, 'hostname') ?? stringAt(legacy, 'machine', 'network', 'hostname') ?? '';
}

/** Rejects a config from another cluster, because the lab's credentials could not reach such a node. */
function checkFits({ bundle, path }: BundleDocument, { file, text, view }: Found): void {
  refuseRedacted(text, file);
  const found = view.talos.issuing ?? view.talos.accepted[0];
  if (found?.fingerprint === bundle.talos.certificate.fingerprint) return;
  throw new LabError(
    'directory',
    `${file} has the Talos CA ${found?.fingerprint.slice(0, 16) ?? 'none'}, and ${path} has ${bundle.talos.certificate.fingerprint.slice(0, 16)}; expected the same`,
    'Use machine configs that were generated from this bundle.',
  );
}

function checkVersion(found: readonly Found[], version: string): void {
  const typed = found.find(({ view: { minimumTalos = 'v1.0' } }) => talosMinor(minimumTalos) > talosMinor(version));
  if (typed === undefined) return;
  throw new LabError(
    'directory',
    `${typed.file} has documents that need Talos ${typed.view.minimumTalos?.slice(1)}, but you requested ${version}`,
    'Omit --talos.',
  );
}

interface Placing {
  readonly planes: readonly Found[];
  readonly workers: readonly Found[];
  readonly texts: ReadonlyMap<Found, string>;
  readonly bundle: BundleDocument;
  readonly wanted: BlueprintOptions;
}

/**
 * Assigns configs to nodes, round-robin if there are fewer configs than nodes. A role with no config gets generated
 * ones.
 */
function place({ planes, workers, texts, bundle, wanted }: Placing): Placement[] {
  const made = new Map(placementsOf(bundle, wanted).map((each) => [each.name, each]));
  const taken = new Set<string>();
  const turn = { controlplane: 0, worker: 0 };
  return slotsOf(wanted).flatMap((slot) => {
    const own = slot.role === 'controlplane' ? planes : workers;
    const found = own[turn[slot.role] % Math.max(1, own.length)];
    turn[slot.role] += 1;
    if (found === undefined) return made.get(slot.name) ?? [];
    const name = found.hostname === '' || taken.has(found.hostname) ? slot.name : found.hostname;
    taken.add(name);
    return { ...slot, name, config: atEndpoint(texts.get(found) ?? found.text, found, wanted) };
  });
}

/** Replaces the cluster endpoint with the lab's, so that no lab config refers to the real cluster. */
function atEndpoint(text: string, { view, file }: Found, { addresses }: BlueprintOptions): string {
  if (view.endpoint === undefined) {
    throw new LabError('directory', `${basename(file)} names no endpoint of the Kubernetes API; expected one`);
  }
  return text.replaceAll(view.endpoint, endpointUrl(addresses));
}
