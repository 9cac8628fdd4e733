import { caOf, joinSecretsOf } from '../../../pkg/bundle/index.ts';
import { createBootstrapSecret, deleteBootstrapSecret } from '../../../pkg/kube/index.ts';
import {
  type EncryptionLayout,
  isLocalKey,
  readLayout,
  renderJoinSecrets,
  renderLayout,
  restoreCas,
  setSigner,
} from '../../../pkg/machineconfig/index.ts';
import { dropSigners } from '../../../pkg/machineconfig/strays.ts';
import { bootstrapTokenId, type EncryptionKey, pickJoinSecrets, Secret } from '../../../pkg/pki/index.ts';
import { ciphersOf, includesCipher } from '../../rotation/keys/adopt.ts';
import { writerFor } from '../../rotation/keys/resources.ts';
import { needsPatch } from '../../rotation/keys/route.ts';
import { withKeyNames } from '../../rotation/repair/key-names.ts';
import { repairOf } from '../../rotation/repair/model.ts';
import { writeRepairRecord } from '../../store/index.ts';
import { readCurrentLayout } from '../../store/retired-keys.ts';
import type { Actor } from '../act/actor.ts';
import { refuseOldToken } from '../act/guard.ts';
import type { EngineTrack } from '../track.ts';
import { observeDrift, observeNodes } from './observe.ts';

/** The part of the engine that repairs drift. It makes the nodes match the bundle, so it stores no new secrets. */
export const repairTrack: EngineTrack = {
  readsWorkers: true,
  observeNodes,
  observe: observeDrift,
  async renderer({ observed, ports }, { restore }) {
    if (restore === undefined) return undefined;
    const { bundle } = observed.state;
    const cas = restore.cas.map((target) => ({ target, ca: caOf(bundle, target) }));
    const revoked = [...repairOf(observed).revoked.keys()];
    const join = pickJoinSecrets(joinSecretsOf(bundle), restore.join);
    const layout = restore.keys.includes('etcd-encryption') ? await readCurrentLayout(ports.store, bundle) : undefined;
    const names = repairOf(observed).keyNames?.all ?? [];
    const oldSigners = [...(repairOf(observed).oldSigners?.values() ?? [])].flat();
    return (config, options) => {
      let text = renderJoinSecrets(restoreCas(config, cas, revoked, options), join, options.where);
      if (restore.keys.includes('service-account'))
        text = dropSigners(setSigner(text, bundle.serviceAccount, options), oldSigners, options.where);
      return layout === undefined ? text : restoreLayout(text, layout, names, options.where ?? 'the config');
    };
  },
  replacements: async () => ({}),
  removeRecord: async () => undefined,
  report: ({ patch }) => (patch?.restored ? { repair: { restored: patch.restored } } : {}),
};

/**
 * Writes the current encryption key into a config, under each of these names. A config that already encrypts with that
 * key keeps all of its keys and rules.
 */
function restoreLayout(
  config: string,
  current: EncryptionLayout,
  names: readonly EncryptionKey[],
  where: string,
): string {
  const own = readLayout(config, where);
  if (includesCipher(names, writerFor(own, 'secrets')))
    return renderLayout(config, withKeyNames([...own, ...current.slice(own.length)], names), where);
  const layout = withKeyNames(current, names);
  // Check whether the node's own config can read unencrypted objects. The bundle does not say, because that depends on
  // the format in which the config was generated.
  const readsPlain = ciphersOf(own).some(({ provider }) => provider === 'identity');
  if (readsPlain || needsPatch(current)) return renderLayout(config, layout, where);
  const keysOnly = layout.map((rule) => ({ ...rule, ciphers: rule.ciphers.filter(isLocalKey) }));
  return renderLayout(config, keysOnly, where);
}

/** Creates the Secret of the bundle's bootstrap token if needed, then deletes old tokens' Secrets. Safe to repeat. */
export async function revokeStaleTokens({ ports, session, observed }: Actor): Promise<void> {
  const { record } = repairOf(observed);
  const current = observed.state.bundle.bootstrapToken;
  await refuseOldToken({ ports, session, observed }, current);
  const planes = observed.machines.filter(({ role }) => role === 'controlplane');
  await session.anyKube(planes, async (client) => {
    await createBootstrapSecret(client, current);
    for (const id of record.staleTokenIds.filter((each) => each !== bootstrapTokenId(current))) {
      await deleteBootstrapSecret(client, Secret.of('token', `${id}.`));
    }
  });
  await writeRepairRecord(ports.store, { ...record, staleTokenIds: [] });
}
