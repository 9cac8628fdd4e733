import { TARGETS, type TalosOperation, type Target, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { differingTargets, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { leakedBeyondStore } from '../../rotation/history/leak-order.ts';
import { recordedValue, valueInUse } from '../../rotation/history/revival.ts';
import { type HeldSecret, leakedAmong, mergeLeaks } from '../../rotation/leaks.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { DRAFT_UID } from '../../rotation/remedies/remedy.ts';
import { readChanges } from '../../store/changes.ts';
import { readKnowledge } from '../../store/knowledge.ts';
import { addLeaks, readLeaks } from '../../store/leaked-secrets.ts';
import { readCurrentLayout } from '../../store/retired-keys.ts';
import { readPublished } from '../history/published.ts';
import type { Ports } from '../ports.ts';
import type { Session } from '../session.ts';
import { readClusterCopy, writeClusterCopy } from './cluster-copy.ts';
import { entriesFor, leakedSecrets, strandedSecrets } from './declare.ts';
import { readableSecretsIn, secretsInBundle, secretsInLayout, secretsInReplacements } from './held.ts';

type Planes = Parameters<Session['anyKube']>[0];

interface Cluster extends Pick<Ports, 'store' | 'clock'> {
  readonly view: { readonly session: Session; controlPlanes(): Promise<Planes> };
}

/** What the declaration of a leak has listed, and what it could not decide. */
export interface RecordedLeak {
  readonly targets: readonly Target[];
  /** True unless the control planes were seen to use the store's secrets. */
  readonly mayBeOutdated: boolean;
  /** Whether a record without an operation was spared, because it answers an earlier leak. */
  readonly sparesRecord: boolean;
}

/**
 * Lists the secrets that a leak response declares as leaked, before it is admitted and whatever becomes of it. It works
 * while the cluster is down. The response adds the keys that only nodes hold when it starts.
 *
 * @param source the bundle that the response rotates to, if it could be read
 * @returns `undefined` if no secret was listed
 */
export async function recordLeak(
  cluster: Cluster,
  response: TalosOperation,
  source?: SecretsBundle,
): Promise<RecordedLeak | undefined> {
  const { store, view } = cluster;
  const { name } = response.metadata;
  const planes = await view.controlPlanes().catch(() => []);
  // A newly imported store learns only from the cluster's copy that this response continues an earlier one.
  const copy = await view.session.anyKube(planes, readClusterCopy).catch(() => undefined);
  // Read the nodes before the store, which then knows every secret that a running operation has sent to them.
  const inUse = await secretsInUse(view.session, planes);
  const own = await readLeaks(store);
  const known = mergeLeaks(own, copy ?? []);
  const { bundle, previous = bundle, lost, underWay, records } = await readKnowledge(store);
  // An import in the middle of a leak response has recorded that leak, and holds some of the new secrets.
  if (lost?.compromised || (known.length > 0 && mayBeRepeat(response, previous, source))) return undefined;

  const current = secretsInBundle(previous);
  const recorded = records.flatMap(({ secrets }) => secretsInReplacements(secrets));
  const stored = [...current, ...recorded, ...secretsInLayout(await readCurrentLayout(store, bundle))];
  const unknown = inUse.filter((each) => !isAmong(stored, each));
  const targets = targetsOfOperation(response);
  const history = unknown.length === 0 ? [] : await view.session.anyKube(planes, readPublished).catch(() => []);
  const declared = [
    ...(await leakedSecrets(cluster, response, known)),
    ...leakedBeyondStore({ leaked: known, bundle: current, history }, targets, unknown),
  ];
  const later = await installedSince(store, response);
  const stranded = await strandedSecrets(store, response);
  // The new secrets of a leak response have not leaked.
  const clean = underWay && !isLeakResponse(underWay) ? [] : recorded.filter((each) => !isAmong(stranded, each));
  const held = [
    ...declared.filter(({ fingerprint, certificate = fingerprint }) => !later.includes(certificate)),
    ...leakedAmong(known, current),
  ].filter((each) => !isAmong(clean, each));
  const entries = entriesFor(held, cluster, name);
  // If the response has started meanwhile, it has listed the secrets itself, and those read here may be its new ones.
  // An ordinary rotation from the same second has the same name.
  const named = await store.readOperation(name);
  if (named !== undefined && isLeakResponse(named) && named.status.stage !== 'Pending') return undefined;
  await addLeaks(store, [...own, ...entries]);
  // A refused response leaves nothing that git tracks, so only the cluster's copy can warn another checkout.
  if (store.directory !== undefined && copy !== undefined)
    await view.session
      .anyKube(planes, (client) => writeClusterCopy(client, mergeLeaks(known, entries)))
      .catch(() => undefined);
  if (entries.length === 0) return undefined;
  return {
    targets: TARGETS.filter((target) => entries.some((each) => each.target === target)),
    mayBeOutdated: inUse.length === 0 || unknown.length > 0,
    sparesRecord: stranded.some((each) => targets.includes(each.target) && !isAmong(entries, each)),
  };
}

function isAmong(secrets: readonly HeldSecret[], { fingerprint }: HeldSecret): boolean {
  return secrets.some((each) => each.fingerprint === fingerprint);
}

/** The secrets with which the readable control planes issue and write. What they only trust may be the owner's. */
async function secretsInUse(session: Session, planes: Planes): Promise<HeldSecret[]> {
  async function usedBy(plane: Planes[number]): Promise<HeldSecret[]> {
    const { config } = await session.talos(plane, (client) => client.configuration('active'));
    const held = readableSecretsIn(config.expose(), `the config of ${plane.name}`);
    return held.filter((each) => recordedValue(each) === valueInUse(held, each.target));
  }
  return (await Promise.all(planes.map((plane) => usedBy(plane).catch(() => [])))).flat();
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
