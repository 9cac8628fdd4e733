import { dirname, join } from 'node:path';
import { shellQuote } from '../../../pkg/files/index.ts';
import { encryptedProblem } from '../../../pkg/yaml/index.ts';
import { type NearbySource, nearbySources } from '../../operations/import/nearby-sources.ts';
import { printable } from '../../rotation/clients/printable.ts';
import { type Invocation, list } from '../command.ts';
import type { ImportSource } from './read-source.ts';

const LISTED_SOURCES = 5;

/** After an import from the cluster, names the files that already hold the bundle, and says how to use them instead. */
export async function betterSourceWarnings(
  { environment, options }: Invocation,
  { origin, document, talosconfigPath, context }: ImportSource,
  directory: string,
): Promise<string[]> {
  if (origin !== undefined) return [];
  const sources = await nearbySources(document.bundle, directory, environment.workingDirectory);
  const recipients = (list(options, 'recipient') ?? []).flatMap((each) => ['--recipient', each]);
  const argsFor = ({ path, encrypted, isInPlace }: NearbySource): string[] => {
    const identity = encrypted?.tool === 'age' ? ['--identity', 'FILE'] : [];
    if (isInPlace) return ['status', '--dir', dirname(path), ...identity];
    // An import refuses the directory that has just been created.
    const fresh = join(dirname(path), join(dirname(path), 'ichor') === directory ? 'ichor-2' : 'ichor');
    const access = ['--talosconfig', talosconfigPath, '--context', context];
    return ['import', '--secrets', path, '--dir', fresh, ...access, ...(encrypted ? identity : recipients)];
  };
  return sources.slice(0, LISTED_SOURCES).map((source) => warningFor(source, argsFor(source)));
}

function warningFor({ path, kind, encrypted }: NearbySource, args: readonly string[]): string {
  const found = `${printable(path)} ${encrypted ? 'may be' : 'is'} this cluster's ${kind}, and a rotation of the imported copy would leave it stale.`;
  if (encrypted && encrypted.tool !== 'SOPS' && encrypted.tool !== 'age')
    return `${found} It ${encryptedProblem(encrypted)}.`;
  return `${found} To work from it instead, delete the imported secrets.yaml and run: ichor cluster ${args.map(shellQuote).join(' ')}`;
}
