import type { KeyEffect } from '../../rotation/keys/effects.ts';
import type { Performed } from '../track.ts';
import { type KeyActor, viaAnyServer } from './actor.ts';
import { compactEtcd, defragmentEtcd, verifyPurge } from './cleanup.ts';
import { checkStorage } from './inspect.ts';
import { rewriteObjects } from './rewrite.ts';
import { secretsOf, verifyStorage } from './storage.ts';
import { releaseKeys, writeKeyRecord } from './store.ts';
import { findUnreadable } from './unready.ts';
import { verifyTokens } from './verify-tokens.ts';

/** Performs one action of a key rotation. */
export async function actOnKeys(actor: KeyActor, effect: KeyEffect): Promise<Performed> {
  const secrets = secretsOf(actor);
  switch (effect.kind) {
    case 'check-storage':
      return checkStorage(actor);
    case 'find-unreadable':
      return findUnreadable(actor);
    case 'compact-etcd':
      return compactEtcd(actor);
    case 'defragment-etcd':
      return defragmentEtcd(actor, effect.machine);
    case 'verify-purge':
      return verifyPurge(actor);
    case 'rewrite-objects':
      return rewriteObjects(actor, effect.step);
    case 'verify-storage':
      return verifyStorage(actor, effect.step);
    case 'verify-tokens':
      return verifyTokens(actor, effect.step);
    case 'release-keys':
      return releaseKeys(actor, effect.position);
    case 'write-key-record':
      return writeKeyRecord(actor);
    case 'write-fixture':
      return viaAnyServer(actor, (client) => secrets.create(client, secrets.fixture));
    case 'remove-fixture':
      return viaAnyServer(actor, (client) => secrets.removeAll(client));
  }
}
