import { existsSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { shellQuote } from '../../../pkg/files/index.ts';
import type { DecryptedBackup } from '../../operations/backup/decrypt.ts';
import { firstSuffix } from '../../operations/handoff/suffix.ts';
import { commandLine, IDENTITY_FILE } from '../../store/command-line.ts';
import { credentialPath } from '../../store/index.ts';
import { type Invocation, text } from '../command.ts';

/** A run of `ichor etcd backup decrypt` that lacked a key. */
export interface Attempt {
  readonly invocation: Invocation;
  readonly directory: string;
  /** The backup or snapshot. */
  readonly from: string;
}

/** How to get the keys that the objects of a snapshot need. */
export function missingKeysAdvice(attempt: Attempt, { exports, snapshot, patch }: DecryptedBackup): string {
  if (exports.length === 0)
    return 'Import a bundle export from the time of the snapshot or later, and try again with that directory.';
  const written = [...(snapshot === attempt.from ? [] : [snapshot]), ...(patch ? [patch] : [])];
  const sources = exports.map(({ namespace, cluster, path }) => ({
    path,
    found: `The snapshot holds an export of ${namespace}/${cluster}, which is now ${path}`,
  }));
  return importAdvice(attempt, sources, written);
}

/** The commands that import each export into a new directory, remove the `written` files, and decrypt from there. */
export function importAdvice(
  { invocation: { options, environment }, directory, from }: Attempt,
  sources: readonly { readonly path: string; readonly found: string }[],
  written: readonly string[] = [],
): string {
  const identity = ['--identity', text(options, 'identity') ?? IDENTITY_FILE];
  const talosconfig = credentialPath(directory, 'talosconfig');
  const access = [...(existsSync(talosconfig) ? ['--talosconfig', talosconfig] : []), '--offline'];
  const to = text(options, 'to');
  const base = resolve(environment.workingDirectory, `${basename(directory)}-restored`);
  const taken = new Set<string>();
  const ways = sources.flatMap(({ path, found }) => {
    const fresh = base + firstSuffix((suffix) => !existsSync(base + suffix) && !taken.has(base + suffix));
    taken.add(fresh);
    return [
      `${found}. Import it, and try again:`,
      `  ${commandLine(['cluster', 'import', '--dir', fresh, '--secrets', path, ...identity, ...access])}`,
      ...(written.length > 0 ? [`  rm -f ${written.map(shellQuote).join(' ')}`] : []),
      `  ${commandLine(['etcd', 'backup', 'decrypt', from, ...(to ? ['--to', to] : []), '--dir', fresh, ...identity])}`,
    ];
  });
  return [...ways, 'If that succeeds, use the new directory for the rest of the restore.'].join('\n');
}
