import { createHash, randomBytes } from 'node:crypto';
import { basename, join } from 'node:path';
import { GUESSABLE_IDENTITY, sealingKey } from '../../../pkg/bundle/index.ts';
import { openSnapshot, sealSnapshot } from '../../../pkg/bundle/sealed-snapshot.ts';
import { type Census, takeCensus, verifySnapshot } from '../../../pkg/etcd/index.ts';
import {
  cipherFingerprint,
  type EncryptionLayout,
  layoutDigest,
  readLayout,
} from '../../../pkg/machineconfig/index.ts';
import { readInstallImage } from '../../../pkg/machineconfig/install-image.ts';
import { readKubernetesVersion } from '../../../pkg/machineconfig/kubernetes-version.ts';
import type { EncryptionKey } from '../../../pkg/pki/index.ts';
import { reportSnapshot } from '../../engine/activity.ts';
import type { ListedMachine } from '../../engine/machines.ts';
import { OWN_SNAPSHOT } from '../../rotation/owner-steps/afterwards.ts';
import { addBackups, type Backup, type NeededKey, readBackups } from '../../store/backup-catalog.ts';
import { BACKUP_PATTERNS } from '../../store/directory/git-guard.ts';
import { retireKeys } from '../../store/retired-keys.ts';
import { type Asking, factsOf } from '../admission/facts.ts';
import { checkAdmitted } from '../admission/ways-out.ts';
import { firstAnswer } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { removePrivateFile, writeIgnored, writePrivateFile } from '../handoff/private-file.ts';
import { operationName } from '../operations.ts';
import { type BackupStore, localKeys, readKeyring, readKnownKeys } from './backup-keys.ts';
import { exportPath, manifestPath } from './catalog.ts';
import { exportForBackup } from './identity-export.ts';
import { keysToTry, layoutThatReads, neededKeys, referenceTo } from './snapshot-keys.ts';

/** The maximum number of listed backups, so that the list fits into one Secret. */
export const MAX_BACKUPS = 200;

/** The versions that a restored control plane must run. */
export type Versions = Pick<Backup, 'talosVersion' | 'kubernetesVersion' | 'installImage'>;

/** A control plane to back up from. */
export interface BackupSource {
  readonly node: string;
  readonly versions?: Versions;
  layout(): Promise<EncryptionLayout>;
  snapshot(): AsyncIterable<Uint8Array>;
}

export interface TakenBackup extends Backup {
  /** The encryption keys that objects in the backup need and that the store has, but that the node's config lacks. */
  readonly keysNotLoaded: readonly NeededKey[];
  /** The copy of the policy's export that opens the backup. */
  readonly exportPath?: string;
}

type Plane = Pick<ListedMachine, 'name' | 'address' | 'node'>;

/** Backs up etcd into `directory`, from the first control plane that answers. */
export async function takeBackup(
  cluster: Asking,
  { directory, signal }: { readonly directory: string; readonly signal: AbortSignal },
): Promise<TakenBackup> {
  const { store, view, clock } = cluster;
  await checkAdmitted({ kind: 'backup' }, cluster);
  if (sealingKey((await store.readBundle()).bundle) === undefined) {
    const rotate = factsOf(cluster).commandText(['cluster', 'rotate', '--only', 'cluster-identity']);
    const advice = `${OWN_SNAPSHOT} To replace the cluster identity, run: ${rotate}`;
    throw new OperationError('refused', GUESSABLE_IDENTITY, advice);
  }
  const exported = await exportForBackup(store);
  // A backup matters most when Kubernetes is down, and it only needs the Talos API.
  const planes: readonly Plane[] = await view.controlPlanes().catch(async (error: unknown) => {
    const endpoints = await store.endpoints();
    if (endpoints.length === 0) throw error;
    return endpoints.map((address) => ({ name: address, address, node: undefined }));
  });
  return firstAnswer(planes, (machine) => {
    signal.throwIfAborted();
    return view.session.talos(machine, async (client) => {
      const config = async (): Promise<string> => (await client.configuration('active')).config.expose();
      const [{ tag }, active] = [await client.version(), await config()];
      const source: BackupSource = {
        node: machine.name,
        versions: {
          talosVersion: tag,
          installImage: readInstallImage(active, tag),
          kubernetesVersion: readKubernetesVersion(active) ?? machine.node?.kubeletVersion?.replace(/^v/, ''),
        },
        layout: async () => readLayout(await config(), machine.name),
        snapshot: () => reportSnapshot(client.etcd.snapshot({ signal }), { node: machine.name }, cluster.onActivity),
      };
      return saveBackup(store, source, { directory, now: clock.now(), exported });
    });
  });
}

interface Destination {
  readonly directory: string;
  readonly now: number;
  /** An encrypted export to copy beside the backup. */
  readonly exported?: Uint8Array | undefined;
}

/** Writes an encrypted snapshot, reads it back, and lists it with the keys that open its objects. */
export async function saveBackup(
  store: BackupStore,
  source: BackupSource,
  { directory, now, exported }: Destination,
): Promise<TakenBackup> {
  const { bundle } = await store.readBundle();
  const { name, path } = await freeName(store, directory, now);
  const loaded = await source.layout();
  const ignored = { named: BACKUP_PATTERNS, plain: [basename(path)] };
  await writeIgnored(path, sealSnapshot(verifySnapshot(source.snapshot()), bundle), ignored);
  let contents: Contents;
  try {
    if (layoutDigest(await source.layout()) !== layoutDigest(loaded)) {
      throw new OperationError(
        'refused',
        `the encryption keys of ${source.node} changed during the snapshot`,
        'Try again.',
      );
    }
    contents = await inspect(
      openSnapshot(path, bundle),
      keysToTry([...localKeys(loaded), ...(await readKnownKeys(store))]),
    );
  } catch (error) {
    await removePrivateFile(path);
    throw error;
  }
  const { census, ...size } = contents;
  const layout = layoutThatReads(loaded, census);
  const takenAt = new Date(now).toISOString();
  const rules = layout.map(({ resources, ciphers }) => ({ resources: [...resources], keys: ciphers.map(referenceTo) }));
  const backup = {
    name,
    path,
    takenAt,
    node: source.node,
    ...source.versions,
    ...size,
    rules,
    keys: neededKeys(layout, census),
  };

  // Save keys that the store lacks as retired keys: one that was put on the nodes by hand may exist nowhere else.
  const keyring = await readKeyring(store);
  const unknown = localKeys(layout).filter((key) => !keyring.has(cipherFingerprint(key)));
  await retireKeys(store, unknown, { now, operation: name });
  await writePrivateFile(manifestPath(path), `${JSON.stringify(backup, undefined, 2)}\n`);
  if (exported) await writePrivateFile(exportPath(path), exported);
  await addBackups(store, [backup]);
  const onNode = localKeys(loaded).map((key) => JSON.stringify(referenceTo(key)));
  const keysNotLoaded = backup.keys.filter(
    ({ provider, name, fingerprint }) =>
      fingerprint !== undefined && !onNode.includes(JSON.stringify({ provider, name, fingerprint })),
  );
  return { ...backup, keysNotLoaded, ...(exported && { exportPath: exportPath(path) }) };
}

/**
 * The name and path of a new backup. A random suffix avoids collisions when several clusters are backed up into one
 * directory at the same time.
 */
async function freeName(store: BackupStore, directory: string, now: number): Promise<Pick<Backup, 'name' | 'path'>> {
  if ((await readBackups(store)).length >= MAX_BACKUPS) {
    const advice = 'Remove one with "ichor etcd backup delete", then use --keep.';
    throw new OperationError('refused', `${MAX_BACKUPS} backups are listed, which is the limit`, advice);
  }
  const name = `${operationName(now, 'etcd')}-${randomBytes(3).toString('hex')}`;
  return { name, path: join(directory, `${name}.db.age`) };
}

interface Contents extends Pick<Backup, 'bytes' | 'sha256'> {
  readonly census: Census;
}

async function inspect(chunks: AsyncIterable<Uint8Array>, keys: readonly EncryptionKey[]): Promise<Contents> {
  const hash = createHash('sha256');
  let bytes = 0;
  const census = await takeCensus({
    keys,
    async *snapshot() {
      for await (const chunk of chunks) {
        hash.update(chunk);
        bytes += chunk.length;
        yield chunk;
      }
    },
  });
  return { census, bytes, sha256: hash.digest('hex') };
}
