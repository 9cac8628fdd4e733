import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { differingTargets, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { leakedAmong, mergeLeaks } from '../../rotation/leaks.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { DRAFT_UID } from '../../rotation/remedies/remedy.ts';
import { readChanges } from '../../store/changes.ts';
import { readKnowledge } from '../../store/knowledge.ts';
import { addLeaks, readLeaks } from '../../store/leaked-secrets.ts';
import type { Ports } from '../ports.ts';
import type { Session } from '../session.ts';
import { readClusterCopy, writeClusterCopy } from './cluster-copy.ts';
import { entriesFor, leakedSecrets } from './declare.ts';
import { secretsInBundle, secretsInReplacements } from './held.ts';

interface Cluster extends Pick<Ports, 'store' | 'clock'> {
  readonly view: { readonly session: Session; controlPlanes(): Promise<Parameters<Session['anyKube']>[0]> };
}

/**
 * Lists the secrets that a leak response declares as leaked, before it is admitted and whatever becomes of it. It works
 * while the cluster is down. The response adds the keys that only nodes hold when it starts.
 *
 * @param source the bundle that the response rotates to, if it could be read
 * @returns whether any secret was listed
 */
export async function recordLeak(cluster: Cluster, response: TalosOperation, source?: SecretsBundle): Promise<boolean> {
  const { store, view } = cluster;
  const { name } = response.metadata;
  const planes = await view.controlPlanes().catch(() => []);
  // A newly imported store learns only from the cluster's copy that this response continues an earlier one.
  const copy = await view.session.anyKube(planes, readClusterCopy).catch(() => undefined);
  const own = await readLeaks(store);
  const known = mergeLeaks(own, copy ?? []);
  const { bundle, previous = bundle, lost, underWay, records } = await readKnowledge(store);
  // An import in the middle of a leak response has recorded that leak, and holds some of the new secrets.
  if (lost?.compromised || (known.length > 0 && mayBeRepeat(response, previous, source))) return false;

  const stored = await leakedSecrets(cluster, response, known);
  const later = await installedSince(store, response);
  const held = [
    ...stored.filter(({ fingerprint, certificate = fingerprint }) => !later.includes(certificate)),
    ...leakedAmong(known, secretsInBundle(previous)),
  ];
  // The new secrets of a leak response have not leaked, nor have those of a record that this one is about to resume.
  const clean =
    underWay && !isLeakResponse(underWay) ? [] : records.flatMap(({ secrets }) => secretsInReplacements(secrets));
  const entries = entriesFor(held, cluster, name).filter((entry) => leakedAmong([entry], clean).length === 0);
  // If the response has started meanwhile, it has listed the secrets itself, and those read here may be its new ones.
  if (((await store.readOperation(name))?.status.stage ?? 'Pending') !== 'Pending') return false;
  await addLeaks(store, [...own, ...entries]);
  // A refused response leaves nothing that git tracks, so only the cluster's copy can warn another checkout.
  if (store.directory !== undefined && copy !== undefined)
    await view.session
      .anyKube(planes, (client) => writeClusterCopy(client, mergeLeaks(known, entries)))
      .catch(() => undefined);
  return entries.length > 0;
}

/**
 * The secrets that are newer than a stored response's leak, which the controller may record long after the fact: those
 * of later operations, and of a leak response that was unfinished when this one was created.
 */
async function installedSince(store: Cluster['store'], { metadata }: TalosOperation): Promise<string[]> {
  if (metadata.uid === DRAFT_UID) return [];
  const responses = (await store.listOperations()).filter(isLeakResponse).map((each) => each.metadata.uid);
  const isLater = (time: string | undefined): boolean =>
    time === undefined || Date.parse(time) > Date.parse(metadata.creationTimestamp);
  return (await readChanges(store, 'without-archive'))
    .filter(
      ({ from, to, uid = '', startedAt, completedAt }) =>
        from !== to && isLater(responses.includes(uid) ? completedAt : startedAt),
    )
    .map(({ to }) => to);
}

/** Whether a response may be rotating to a bundle that an earlier one installed, whose secrets have not leaked. */
function mayBeRepeat(response: TalosOperation, current: SecretsBundle, source: SecretsBundle | undefined): boolean {
  if (response.spec.rotation?.to === undefined) return false;
  const differing = source === undefined ? [] : differingTargets(current, source);
  return targetsOfOperation(response).some((target) => !differing.includes(target));
}
