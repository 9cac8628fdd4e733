import type { OperationSpec } from '../../../api/v1alpha1/index.ts';
import { type EncryptionLayout, isLocalKey, readLayout } from '../../../pkg/machineconfig/index.ts';
import { encryptionKey } from '../../engine/leaks/held.ts';
import { rotationFrom } from '../../rotation/keys/restored.ts';
import { leakedAmong } from '../../rotation/leaks.ts';
import { readCurrentEncryption } from '../../store/current-encryption.ts';
import { ENCRYPTION_PATCH_DOCUMENT } from '../../store/index.ts';
import { readLeaks } from '../../store/leaked-secrets.ts';
import { createClusterView } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import type { ConfigPorts } from './inspect.ts';

/**
 * The operation that moves the objects in etcd from retired keys to the current one. It is a key rotation, so it has the
 * same checks, and it leaves the bundle as it is. Errors: `refused` where only a new key gives a safe result.
 */
export async function rotationToCurrentKey(ports: ConfigPorts): Promise<OperationSpec> {
  const { store } = ports;
  const current = await readCurrentEncryption(store, (await store.readState()).bundle);
  if (leakedAmong(await readLeaks(store), [encryptionKey(current.key.secret)]).length > 0) {
    throw new OperationError(
      'refused',
      'the control planes still have a retired encryption key, and the current one has leaked',
      'Run ichor cluster rotate --only etcd-encryption --purge-history, which moves the objects to a new key.',
    );
  }
  const held = await layoutOnNodes(ports);
  const hasPatch = (await store.readDocument(ENCRYPTION_PATCH_DOCUMENT)) !== undefined;
  const keyRotation = rotationFrom(held, current, hasPatch);
  const decrypted = plainRules(held).filter((resource) => !keyRotation.resources?.includes(resource));
  if (decrypted.length > 0) {
    throw new OperationError(
      'refused',
      `the control planes still have a retired encryption key, and removing it would decrypt objects of ${decrypted.join(', ')}`,
      'Run ichor cluster rotate --only etcd-encryption --purge-history, and name the resources to keep encrypted with --resources.',
    );
  }
  return { type: 'KeyRotation', keyRotation, paused: false, restartWorkloads: 'Never', previousBundle: 'Archive' };
}

async function layoutOnNodes(ports: ConfigPorts): Promise<EncryptionLayout> {
  using view = createClusterView(ports);
  const [plane] = await view.controlPlanes();
  if (plane === undefined) return [];
  const { config } = await view.session.talos(plane, (client) => client.configuration('active'));
  return readLayout(config.expose(), `the config of ${plane.name}`);
}

/** The resources that are read with a key, but written as plain text. */
function plainRules(layout: EncryptionLayout): string[] {
  return layout
    .filter(({ ciphers }) => ciphers[0]?.provider === 'identity' && ciphers.some(isLocalKey))
    .flatMap(({ resources }) => resources);
}
