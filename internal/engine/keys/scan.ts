import {
  type Census,
  type CensusGroup,
  type CensusOptions,
  isUnder,
  REGISTRY,
  type Storage,
  takeCensus,
} from '../../../pkg/etcd/index.ts';
import { type Cipher, cipherLabel, type EncryptionLayout, isLocalKey } from '../../../pkg/machineconfig/index.ts';
import type { EncryptionKey } from '../../../pkg/pki/index.ts';
import { isLeader } from '../../rotation/context.ts';
import { ciphersOf, distinct, includesCipher } from '../../rotation/keys/adopt.ts';
import type { KeyContext, KeyNode } from '../../rotation/keys/context.ts';
import { indexesOf } from '../../rotation/keys/position.ts';
import { writerFor } from '../../rotation/keys/resources.ts';
import { isRemoval, POSITIONS } from '../../rotation/keys/route.ts';
import { someNames } from '../../rotation/names.ts';
import { readCurrentKeys, readRetiredKeys } from '../../store/retired-keys.ts';
import { type OnActivity, reportSnapshot } from '../activity.ts';
import type { EngineStore } from '../ports.ts';
import type { Session } from '../session.ts';

/** What the engine and the plan need to scan etcd. */
export interface Scanner {
  readonly session: Session;
  readonly context: KeyContext;
  readonly ports: {
    readonly store: Pick<EngineStore, 'readDocument' | 'readState'>;
    readonly onActivity?: OnActivity | undefined;
  };
  readonly visit?: CensusOptions['visit'];
}

/** Where the API servers keep their objects in etcd. */
export function prefixOf({ nodes }: KeyContext): string {
  return nodes[0]?.keys.value.flags.etcdPrefix ?? REGISTRY;
}

/**
 * The control planes' encryption configs whose keys count as in use. Once one control plane has removed a key, those
 * that lag behind are left out. So is a control plane that went back to encrypting with a retired key, unless all did.
 */
export async function currentLayouts({ context, ports }: Scanner): Promise<EncryptionLayout[]> {
  const retired = await readRetiredKeys(ports.store);
  const positionOf = (node: KeyNode): number => indexesOf(context, node)[0] ?? 0;
  const furthest = Math.max(...context.nodes.map(positionOf));
  const nodes = context.nodes.filter((node) => !isRemoval(POSITIONS[furthest]) || positionOf(node) === furthest);
  const layouts = nodes.map(({ keys }) => keys.value.layout);
  const current = layouts.filter((layout) => !includesCipher(retired, writerFor(layout, 'secrets')));
  return current.length > 0 ? current : layouts;
}

/** Every key that the nodes, the rotation and the store know, those in use first. */
export async function knownKeys({ context, ports: { store } }: Scanner): Promise<EncryptionKey[]> {
  return distinct([
    ...context.nodes.flatMap(({ keys }) => ciphersOf(keys.value.layout)),
    ...(context.record?.encryption?.route.flatMap(ciphersOf) ?? []),
    ...(await readCurrentKeys(store, (await store.readState()).bundle)),
    ...(await readRetiredKeys(store)),
  ]).filter(isLocalKey);
}

/**
 * Reads an etcd snapshot, which needs no access to etcd's port. It comes from the leader by default, which has every
 * write.
 */
export function withSnapshot<T>(
  { session, context, ports }: Scanner,
  read: (chunks: AsyncIterable<Uint8Array>) => Promise<T>,
  node: KeyNode | undefined = context.nodes.find(isLeader),
): Promise<T> {
  if (node === undefined) throw new Error('cannot read etcd: no control plane is its leader');
  const { database } = node.keys.value;
  const source = { node: node.name, totalBytes: database?.known ? database.value.bytes : undefined };
  return session.talos(node, ({ etcd }) => read(reportSnapshot(etcd.snapshot(), source, ports.onActivity)));
}

/** The result of counting the objects in etcd by encryption key. */
export interface Scan extends Census {
  /** The groups of this cluster's objects whose encryption key no up-to-date control plane has. */
  readonly unreadable: readonly CensusGroup[];
}

/** Counts the live objects in etcd by the key that decrypts them. Tries the `planned` keys besides the known ones. */
export async function scan(
  scanner: Scanner,
  watch: readonly string[] = [],
  planned: readonly Cipher[] = [],
): Promise<Scan> {
  const keys = [...(await knownKeys(scanner)), ...planned.filter(isLocalKey)];
  const options = { keys, prefix: prefixOf(scanner.context), watch, visit: scanner.visit };
  const loaded = (await currentLayouts(scanner)).flatMap(ciphersOf);
  const census = await withSnapshot(scanner, (chunks) => takeCensus({ ...options, snapshot: () => chunks }));
  const unreadable = census.groups.filter(
    (group) => group.directory !== '' && group.provider !== 'identity' && !isReadWith(group, loaded),
  );
  return { ...census, unreadable };
}

/** Whether an API server with these keys could read a stored value: a key must match by name and decrypt the value. */
export function isReadWith(stored: Storage, ciphers: readonly Cipher[]): boolean {
  return ciphers.some(
    (cipher) =>
      isUnder(stored, { provider: cipher.provider, keyName: cipher.name }) &&
      (!isLocalKey(cipher) || stored.openedBy?.secret.equals(cipher.secret) === true),
  );
}

/** Names the objects that the API servers cannot decrypt, and whether Ichor has their key. */
export function describeUnreadable({ unreadable }: Pick<Scan, 'unreadable'>): string | undefined {
  const causes = Map.groupBy(unreadable, ({ provider, keyName, openedBy }) => {
    const label = cipherLabel({ provider, name: keyName });
    return openedBy === undefined
      ? `objects need a key ${label} that neither the API servers nor Ichor has`
      : `objects need a retired key ${label} that the API servers no longer have`;
  });
  return [...causes].map(([cause, each]) => `${cause}: ${namesOf(each)}`).join('; ') || undefined;
}

/** The total number of objects in these groups from an etcd scan. */
export function countOf(groups: readonly CensusGroup[]): number {
  return groups.reduce((sum, { count }) => sum + count, 0);
}

/** Lists up to five etcd keys from these groups of objects, as examples for a message. */
export function namesOf(groups: readonly CensusGroup[]): string {
  const examples = groups.flatMap((group) => group.examples);
  return someNames(examples, 5, countOf(groups));
}
