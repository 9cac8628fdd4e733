import { pathOf } from '../../../pkg/kube/index.ts';
import type { Actor } from './actor.ts';
import { callOptions } from './apply.ts';
import { EffectRefusedError } from './effect-error.ts';

/** Removes a lost control plane. etcd goes first: it refuses a removal that would cost its quorum. Safe to repeat. */
export async function retireNode(actor: Actor, name: string, memberId: string | undefined): Promise<void> {
  const { session, observed } = actor;
  const survivors = observed.observation.machines.filter(
    ({ talos }) => talos.known && talos.value.etcdService?.healthy,
  );
  const [survivor] = survivors;
  if (survivor === undefined) throw new EffectRefusedError('no etcd member is healthy; nothing was changed');
  await session.talos(survivor, async ({ etcd }) => {
    const member = (await etcd.members()).find(({ id }) => id === memberId);
    if (member !== undefined) await etcd.removeMember(member.id, await callOptions(actor, name));
  });
  await session.anyKube(survivors, (client) =>
    client.request({
      method: 'DELETE',
      path: pathOf('api', 'v1', 'nodes', name),
      alsoAccept: [404],
      doing: `delete the Node ${name}`,
    }),
  );
}
