import { pathOf } from '../../../pkg/kube/index.ts';
import type { Effect } from '../../rotation/decision.ts';
import type { Position } from '../../rotation/keys/route.ts';
import { KEY_RECORD_DOCUMENT } from '../../store/index.ts';
import { act, machineOf } from '../act/act.ts';
import { changeConfig, refuseOtherKept, timeLeft } from '../act/apply.ts';
import { EffectRefusedError } from '../act/effect-error.ts';
import type { EffectResult } from '../operation-type.ts';
import { type KeyActor, storedRecord, viaAnyServer } from './actor.ts';
import { renderKeys } from './material.ts';
import { rewriteObjects } from './rewrite.ts';
import { secretsOf, verifyStorage } from './storage.ts';
import { completeKeys, releaseKeys, saveKeys, writeKeyRecord } from './store.ts';
import { verifyTokens } from './verify-tokens.ts';

/** Performs one effect of a key rotation. */
export async function actOnKeys(actor: KeyActor, effect: Effect): Promise<EffectResult> {
  if (effect.kind === 'rewrite-objects') return rewriteObjects(actor, effect.step);
  if (effect.kind === 'verify-storage') return verifyStorage(actor, effect.step);
  if (effect.kind === 'verify-tokens') return verifyTokens(actor, effect.step);
  if (effect.kind === 'release-keys') return releaseKeys(actor, effect.position);
  await change(actor, effect);
  return {};
}

async function change(actor: KeyActor, effect: Effect): Promise<void> {
  const secrets = secretsOf(actor);
  switch (effect.kind) {
    case 'write-key-record':
      return writeKeyRecord(actor);
    case 'write-fixture':
      return viaAnyServer(actor, (client) => secrets.create(client, secrets.fixture));
    case 'remove-fixture':
      return viaAnyServer(actor, (client) => secrets.removeAll(client));
    case 'apply-keys':
      return applyKeys(actor, effect.machine, effect.position);
    case 'retire-node':
      return retireNode(actor, effect.machine, effect.memberId);
    case 'replace-bundle':
      return saveKeys(actor);
    case 'complete':
      return completeKeys(actor);
    case 'abandon':
      return effect.keepsRecord ? undefined : actor.ports.store.removeDocument(KEY_RECORD_DOCUMENT);
    default:
      // Status changes and restarts are the same in every rotation.
      await act(actor, effect);
  }
}

async function applyKeys(actor: KeyActor, name: string, position: Position): Promise<void> {
  const machine = machineOf(actor, name);
  refuseOtherKept(actor, machine);
  const material = await storedRecord(actor);
  const { bundle } = actor.observed.state;
  await changeConfig(actor, machine, (config, options) =>
    renderKeys(config, position, { ...options, material, bundle }, actor.ports.keyTools),
  );
}

/** etcd first: it refuses a removal that would cost its quorum. Both steps can be repeated. */
async function retireNode(actor: KeyActor, name: string, memberId: string): Promise<void> {
  const survivor = actor.context.nodes.find(({ talos }) => talos.value.etcdService?.healthy);
  if (survivor === undefined) throw new EffectRefusedError('no etcd member is healthy; nothing was changed');
  await actor.session.talos(survivor, async ({ etcd }) => {
    const member = (await etcd.members()).find(({ id }) => id === memberId);
    if (member !== undefined) await etcd.removeMember(member.id, { deadlineMs: timeLeft(actor, name) });
  });
  await viaAnyServer(actor, (client) =>
    client.request({
      method: 'DELETE',
      path: pathOf('api', 'v1', 'nodes', name),
      alsoAccept: [404],
      doing: `delete the Node ${name}`,
    }),
  );
}
