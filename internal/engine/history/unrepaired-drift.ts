import { mergeChanges } from '../../rotation/history/changes.ts';
import { abandonedValues, replacementOf } from '../../rotation/history/order.ts';
import { recordedValue, valueInUse } from '../../rotation/history/revival.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import type { Drift } from '../../rotation/repair/model.ts';
import { type HistoryStore, readChanges } from '../../store/changes.ts';
import { readCurrentKeys } from '../../store/retired-keys.ts';
import { encryptionKey, secretsInBundle, secretsOnNode } from '../leaks/held.ts';
import type { Session } from '../session.ts';
import { publishedIn } from './published.ts';

/**
 * The drift that a repair leaves alone: an old secret that a node accepts and only the cluster's history knows, and an
 * encryption key that the store lacks and that is old or in use. Other accepted CAs and keys are the owner's. `reported`
 * is the drift that a repair has found. Call this only outside a rotation.
 */
export async function unrepairedDrift(
  store: HistoryStore,
  session: Pick<Session, 'talos' | 'anyKube'>,
  machines: readonly MachineObservation[],
  reported: readonly Drift[],
): Promise<Drift[]> {
  const { bundle } = await store.readState();
  const keys = (await readCurrentKeys(store, bundle)).map(({ secret }) => encryptionKey(secret));
  const current = [...secretsInBundle(bundle), ...keys].map(recordedValue);
  const onNodes = machines.map(async (node) => {
    const held = node.talos.known ? await secretsOnNode(session, node).catch(() => []) : [];
    const writer = keys.length > 0 ? valueInUse(held, 'etcd-encryption') : undefined;
    return [...new Map(held.map((each) => [recordedValue(each) ?? '', each.target]))]
      .filter(([value]) => !current.includes(value))
      .filter(([, target]) => !reported.some((each) => each.machine === node.name && each.target === target))
      .map(([value, target]) => ({ machine: node.name, target, value, isWriter: value === writer }));
  });
  const others = (await Promise.all(onNodes)).flat();
  if (others.length === 0) return [];

  const own = await readChanges(store, 'without-archive');
  const history = mergeChanges(own, await publishedIn(session, machines));
  const abandoned = abandonedValues(history);
  // A git clone lacks the patch that lists the keys which a rotation left on the nodes on request.
  const last = own.findLast(({ target, outcome }) => target === 'etcd-encryption' && outcome === 'completed');
  const retains = (await store.listOperations()).some(
    ({ metadata, spec }) => metadata.uid === last?.uid && spec.keyRotation?.retainKeys,
  );
  return others.flatMap(({ machine, target, value, isWriter }) => {
    const isKey = target === 'etcd-encryption';
    const isOld = abandoned.has(value) || (replacementOf(history, target, value) !== undefined && !(isKey && retains));
    if (!isOld && !isWriter) return [];
    const why = isKey
      ? `${isWriter ? 'writes' : 'still reads'} with the key ${value.slice(0, 16)}, which is not a current one`
      : `still accepts ${value.slice(0, 16)}, which the cluster's history lists as old`;
    return { machine, target, line: `${machine}, ${target}: ${why}` };
  });
}
