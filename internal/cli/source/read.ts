import { existsSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { PIPED_SOURCE, RotationSource, sourceName, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { hasFingerprint } from '../../../pkg/bundle/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import { ignoreSource } from '../../operations/source/file.ts';
import type { Source } from '../../operations/source/targets.ts';
import { printable } from '../../rotation/clients/printable.ts';
import { readPartialRotation, saveSourceBundle } from '../../store/source-bundle.ts';
import { openBundleInput, readBundleInput } from '../bundle-input.ts';
import { CliError } from '../cli-error.ts';
import type { Invocation } from '../command.ts';
import type { OpenedTarget } from '../open-target.ts';

const SECRET_PREFIX = 'secret/';

/**
 * Reads the bundle that `--to` names. If the input holds several, `chosen` is the fingerprint of the one that an
 * earlier run used.
 */
export type SourceReader = (cluster: OpenedTarget, given: string, chosen?: string) => Promise<Source>;

/** Creates a reader that caches the `--to` bundle: a command may run two rotations, and a pipe can be read once. */
export function sourceReader(invocation: Invocation): SourceReader {
  let source: Source | undefined;
  return async (cluster, given, chosen) => {
    source ??= await readSource(invocation, cluster, given, chosen);
    return source;
  };
}

async function readSource(
  invocation: Invocation,
  cluster: OpenedTarget,
  given: string,
  chosen?: string,
): Promise<Source> {
  const { location, part, isFile } = parse(invocation, given);
  if (!isFile && location.startsWith(SECRET_PREFIX) && cluster.kind === 'controller') {
    const secretRef = { name: location.slice(SECRET_PREFIX.length), ...(part !== undefined && { key: part }) };
    if (!RotationSource.safeParse({ secretRef }).success)
      throw new CliError('usage', `--to: ${printable(given)} is not of the form secret/NAME or secret/NAME#KEY`);
    return { bundle: await cluster.store.readSource(secretRef), secretRef };
  }
  const { bundle, previous = bundle } = await cluster.store.readState();
  const { document, source } = await openBundleInput(invocation, await readBundleInput(invocation, '--to', location), {
    successorOf: previous,
    resource: part,
    chosen: chosen ?? (await readPartialRotation(cluster.store, bundle))?.fingerprint,
  });
  const resource = source.resource === undefined ? '' : ` (${printable(source.resource)})`;
  const path = resolve(invocation.environment.workingDirectory, location) + (part === undefined ? '' : `#${part}`);
  const isLasting = labelOf(location) !== PIPED_SOURCE && RotationSource.safeParse({ path }).success;
  return { bundle: document.bundle, name: labelOf(location) + resource, ...(isLasting && { path }) };
}

/** `FILE#NAME` selects one of several bundles, unless a file has that whole name. */
function parse({ environment }: Invocation, given: string): { location: string; part?: string; isFile: boolean } {
  const exists = (name: string): boolean => existsSync(resolve(environment.workingDirectory, name));
  const at = given.lastIndexOf('#');
  if (at < 1 || exists(given)) return { location: given, isFile: exists(given) };
  const location = given.slice(0, at);
  return { location, part: given.slice(at + 1), isFile: exists(location) };
}

/**
 * The name of a `--to` input in messages. Paths such as `/dev/fd/63` count as pipes. `/dev/shm` does not: it holds
 * ordinary files, and is a usual place for keys.
 */
function labelOf(location: string): string {
  return location === '-' || /^\/(dev|proc)\/(?!shm\/)/.test(location) ? PIPED_SOURCE : printable(basename(location));
}

/** On a resume, throws `refused` if `--to` names different secrets from those that the operation is rotating to. */
export async function checkSameSource(
  invocation: Invocation,
  { cluster, read }: { readonly cluster: OpenedTarget; readonly read: SourceReader },
  given: string,
  { metadata, spec, status }: TalosOperation,
): Promise<void> {
  const to = spec.rotation?.to;
  const refusal = (goal: string): CliError =>
    new CliError(
      'refused',
      `operation ${metadata.name} is already rotating to ${goal}`,
      'Run the command without --to to finish it first, or abort it. Nothing was changed.',
    );
  if (to === undefined) throw refusal('secrets that Ichor generated');
  const { location } = parse(invocation, given);
  const isSameName = to.secretRef
    ? location === SECRET_PREFIX + to.secretRef.name
    : `${to.name} (`.startsWith(`${labelOf(location)} (`);
  // There is no fingerprint to compare until the controller has read the `--to` Secret, so the name is enough.
  if (to.fingerprint === undefined && isSameName) return;
  const source = await read(cluster, given, to.fingerprint).catch((error: unknown) => {
    if (!isSameName) throw error;
    invocation.output.say(`note: ${messageOf(error)}. Resuming with Ichor's copy of ${sourceName(to)}`);
  });
  if (source === undefined) return;
  if (!hasFingerprint(source.bundle, to.fingerprint))
    throw refusal(`${sourceName(to)} as it was at the start, and --to holds other secrets`);
  // The file may have been moved since the start.
  await ignoreSource(cluster.store, { ...spec, rotation: { to: { path: source.path } } }, source.bundle);
  // Save the `--to` bundle again, in case the store's copy was lost before the rotation records were written.
  if (status.stage === 'Pending' && to.secretRef === undefined) await saveSourceBundle(cluster.store, source.bundle);
}
