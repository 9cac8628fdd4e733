import { type Census, countEntries, readSnapshot } from '../../../pkg/etcd/index.ts';
import { readConfigMapValue } from '../../../pkg/etcd/stored-secret.ts';
import type { EncryptionKey } from '../../../pkg/pki/index.ts';
import { PUBLISHED, parsePublished } from '../../engine/history/published.ts';
import type { History } from '../../rotation/history/changes.ts';
import { type HeldExport, withExportIn } from './held-exports.ts';
import { readPlainSnapshot } from './plain-snapshot.ts';

/** What a restore needs to know about the live objects of a snapshot. Whoever could write to the cluster chose them. */
export interface SnapshotContents {
  readonly census: Census;
  /** The bootstrap token Secrets, as `namespace/name`. */
  readonly tokens: readonly string[];
  /** The cluster's copy of the history of its secrets. */
  readonly history: History;
  /** The exports of a policy that may hold keys which the store lacks. */
  readonly exports: readonly HeldExport[];
}

/** Reads a plain snapshot, and tries these keys on its objects. `known` has the fingerprints of what the store holds. */
export async function readContents(
  path: string,
  keys: readonly EncryptionKey[],
  known: ReadonlySet<string>,
): Promise<SnapshotContents> {
  const tokens: string[] = [];
  let history: History = [];
  let exports: readonly HeldExport[] = [];
  const census = await countEntries(readSnapshot(readPlainSnapshot(path)), {
    keys,
    visit(entry, _directory, key) {
      exports = withExportIn(exports, entry, known);
      const token = /\/secrets\/(kube-system\/bootstrap-token-[a-z0-9]{6})$/.exec(entry.key)?.[1];
      if (token !== undefined) tokens.push(token);
      if (entry.key.endsWith(`/configmaps/kube-system/${PUBLISHED.name}`))
        history = parsePublished(readConfigMapValue(entry, key, PUBLISHED.key));
    },
  });
  return { census, tokens, history, exports };
}
