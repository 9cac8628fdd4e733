import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import type { PlanOperationResponse } from '../../proto/generated/ichor/v1/service_pb.ts';
import type { Connections } from '../engine/index.ts';
import { previewClients } from '../operations/clients/preview.ts';
import type { ClusterContext } from '../operations/cluster-view.ts';
import { type AccessList, itemText } from '../rotation/access/model.ts';
import { isWaived } from '../rotation/clients/model.ts';

const NAMED_IN_PLAN = 10;

/** The client fields of the Operation message. */
export function clientFields({ spec, status }: TalosOperation) {
  const { list = [], total = 0, limits = [] } = status.clients ?? {};
  return {
    clients: list.map(({ name, api, credential, state, lastSeen }) => ({
      ...{ name, api, credential, state },
      lastSeen: timestampFromMs(Date.parse(lastSeen)),
      waived: isWaived(name, spec.waivedClients),
    })),
    clientCount: total,
    clientLimits: limits,
  };
}

/** The warning that names the clients which a planned rotation cuts off, if it concerns any. */
export async function clientWarnings(
  context: ClusterContext,
  connections: Connections,
  { targets, caTargets, keyTargets }: Pick<PlanOperationResponse, 'targets' | 'caTargets' | 'keyTargets'>,
): Promise<string[]> {
  const all = [...targets, ...caTargets, ...keyTargets];
  const list = await previewClients(context, { connections, targets: all, isThorough: false });
  if (list === undefined) return [];
  const { clients, complete, limits } = list;
  const names = clients.slice(0, NAMED_IN_PLAN).map(({ name }) => name);
  const more = clients.length > names.length ? ` and ${clients.length - names.length} more` : '';
  const none = complete ? 'The logs show no client that this rotation cuts off.' : 'The affected clients are unknown.';
  const found = `These clients will be cut off unless they get new credentials or the new CA: ${names.join(', ')}${more}.`;
  return [[names.length === 0 ? none : found, ...limits].join(' ')];
}

/** The warnings that list the access which a rotation after a leak leaves in place. */
export function accessWarnings(access: AccessList | undefined): string[] {
  const { items = [], unread = [] } = access ?? {};
  const more = items.length - NAMED_IN_PLAN;
  return [
    ...items.slice(0, NAMED_IN_PLAN).map((item) => `The rotation does not remove this access: ${itemText(item)}.`),
    ...(more > 0 ? [`${more} more items remain. ichor cluster access lists them.`] : []),
    ...unread.map(({ message }) => `Could not check ${message}`),
  ];
}
