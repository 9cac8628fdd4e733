import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import type { Change } from '../../../pkg/machineconfig/index.ts';
import { createCa, createEncryptionKey, createServiceAccountKey, parseEncryptionKey } from '../../../pkg/pki/index.ts';

/** The kinds of secret that a test can replace. */
export type ChangeKind = Change['target'];

/** Builds a change from one of the cluster's original secrets to a new one of the same kind. */
export async function changeOf(kind: ChangeKind, bundle: SecretsBundle): Promise<Change> {
  const now = Date.now();
  switch (kind) {
    case 'service-account':
      return { target: kind, old: bundle.serviceAccount, new: await createServiceAccountKey() };
    case 'etcd-encryption': {
      // Talos names the bundle's encryption key `key2`. The name is part of every stored value.
      const old = parseEncryptionKey('secretbox', 'key2', bundle.secretboxEncryptionSecret ?? '');
      return { target: kind, old, new: createEncryptionKey('secretbox', 'key3') };
    }
    case 'talos':
      return { target: kind, old: bundle.talos, new: await createCa(kind, { now }) };
    case 'kubernetes':
      return { target: kind, old: bundle.kubernetes, new: await createCa(kind, { now }) };
    case 'etcd':
      return { target: kind, old: bundle.etcd, new: await createCa(kind, { now }) };
    case 'kubernetes-aggregator':
      return { target: kind, old: bundle.aggregator, new: await createCa(kind, { now }) };
  }
}
