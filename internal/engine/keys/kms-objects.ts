// Kubernetes skips a write if the object already has the plugin's key ID, and AWS's plugin keeps its ID through a
// rotation. So the objects are counted by key ID at the start, to tell later how many were re-encrypted.
import { hash } from 'node:crypto';
import { type Census, directoriesOf } from '../../../pkg/etcd/index.ts';
import type { StoredResource } from '../../../pkg/kube/index.ts';
import type { Cipher, EncryptionLayout } from '../../../pkg/machineconfig/index.ts';
import type { KeyContext } from '../../rotation/keys/context.ts';
import { writerFor } from '../../rotation/keys/resources.ts';
import type { StorageFindings } from '../../rotation/keys/storage-work.ts';
import { countOf, isReadWith } from './scan.ts';

type KmsObjects = StorageFindings['kms'];

/** Counts the objects of these resources by the key IDs of the KMS in `layout`, if it has one. */
export function countKmsObjects(
  { groups }: Census,
  layout: EncryptionLayout,
  resources: readonly StoredResource[],
): KmsObjects {
  const { provider, name } = writerFor(layout, 'secrets');
  if (provider !== 'kms') return undefined;
  const names = new Map(resources.flatMap((each) => directoriesOf(each).map((directory) => [directory, each.name])));
  const all = groups.filter(({ directory }) => names.has(directory));
  const current = all.filter(
    (group) => group.provider === 'kms' && isReadWith(group, [writerFor(layout, names.get(group.directory) ?? '')]),
  );
  const byId = Map.groupBy(current, ({ kmsKeyId = '' }) => kmsKeyId);
  return { name, objects: countOf(all), keys: [...byId].map(([id, each]) => ({ id, objects: countOf(each) })) };
}

/** How many objects did not have this key ID at the start. `undefined` unless the rotation keeps its KMS provider. */
export function objectsToMove(kms: KmsObjects, writer: Cipher, keyId: string | undefined): number | undefined {
  if (writer.provider !== 'kms' || kms?.name !== writer.name) return undefined;
  return kms.objects - (kms.keys.find(({ id }) => id === keyId)?.objects ?? 0);
}

/** Whether every API server reports the key ID that every object already has. */
export function hasNothingToMove(kms: KmsObjects, writer: Cipher, { nodes }: KeyContext): boolean {
  const id = kms?.keys[0]?.id;
  if (id === undefined || objectsToMove(kms, writer, id) !== 0) return false;
  return nodes.every(
    ({ keys: { value } }) => value.server.known && value.server.value.kmsKeys?.[writer.name] === hash('sha256', id),
  );
}

/** Why nothing is re-encrypted, and what to do. */
export function unchangedText({ name }: Cipher): string {
  return `every object already has the key ID that the KMS plugin ${name} reports. Rotate the key in the KMS first. If the plugin keeps its ID, as AWS's does, rotate to a new provider name with the same socket`;
}
