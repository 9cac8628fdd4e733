import { isCaTarget, isRepair } from '../../../api/v1alpha1/index.ts';
import { changesIn, type History, type SecretChange } from '../../rotation/history/changes.ts';
import { keepChanges, readChanges, readValues } from '../../store/changes.ts';
import type { Actor } from '../act/actor.ts';
import { readyPlanes } from '../cluster-copy.ts';
import { secretsOnNode } from '../leaks/held.ts';
import type { Memory } from '../observe/observe.ts';
import { publish } from './published.ts';

type Recorder = Pick<Actor, 'ports' | 'session' | 'observed'>;

/** For each engine, the changes of secrets that it last wrote to the history, so that it does not write them again. */
const recorded = new WeakMap<Memory, string>();

/**
 * Adds an operation's changes of secrets to the history before it acts or waits. They are derived from the stored
 * status, so an abort just before the point of no return finds no secret recorded as replaced. A repair has no such
 * changes, but still publishes the history to the cluster, because etcd may have been restored.
 */
export async function recordChanges(actor: Recorder, memory: Memory): Promise<void> {
  const { operation } = actor.observed.observation;
  const changes = changesIn(operation);
  const state = JSON.stringify([operation.metadata.uid, changes]);
  const { stage } = operation.status;
  // Record nothing before a rotation starts or a repair is done. During a repair, an API server might encrypt the
  // history's ConfigMap with a key that is about to be removed.
  const isEarly = isRepair(operation.spec) ? stage !== 'Done' : stage === 'Pending';
  if (isEarly || recorded.get(memory) === state) return;
  if (await record(actor, changes)) recorded.set(memory, state);
}

/** Records an abort in the history of secrets. New join secrets that reached a node stay in use. Idempotent. */
export async function recordAbort(actor: Recorder): Promise<void> {
  const { ports, observed } = actor;
  const { operation, machines } = observed.observation;
  // A CA or a service-account key is not abandoned if the cluster's owner had configured nodes to accept it before the
  // rotation. The rollback has left it on those nodes.
  const changes = changesIn(operation);
  const planes = changes.some(({ target }) => target === 'service-account') ? readyPlanes(machines) : [];
  const kept = (await Promise.all(planes.map((plane) => secretsOnNode(actor.session, plane).catch(() => [])))).flat();
  const own = changes.filter(({ target, to }) =>
    isCaTarget(target)
      ? observed.state.record?.acceptedBy?.[target] === undefined
      : target !== 'service-account' || !kept.some(({ fingerprint }) => fingerprint === to),
  );
  if (own.length === 0) return;
  const current = await readValues(ports.store, observed.state.bundle);
  const completedAt = new Date(ports.clock.now()).toISOString();
  // Also close the unfinished history entries of an earlier operation whose rotation record this one took over.
  const begun = (await readChanges(ports.store)).filter(
    ({ target, to, completedAt: end }) => !end && own.some((each) => each.target === target && each.to === to),
  );
  const ended = (change: SecretChange): SecretChange =>
    change.to === current[change.target] && change.to !== change.from
      ? { ...change, outcome: 'replaced', completedAt }
      : { ...change, outcome: 'abandoned' };
  await record(actor, begun.map(ended));
}

/**
 * Returns whether the cluster's copy of the history was written. The rotation continues either way, because its next
 * step may restore Kubernetes.
 */
async function record({ ports, session, observed }: Recorder, changes: History): Promise<boolean> {
  const history = await keepChanges(ports.store, changes);
  if (history.length === 0) return true;
  const ready = readyPlanes(observed.observation.machines);
  if (ready.length === 0) return false;
  return session
    .anyKube(ready, (client) => publish(client, history))
    .then(
      () => true,
      () => false,
    );
}
