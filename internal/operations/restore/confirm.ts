import type { NextStep } from '../../../api/v1alpha1/index.ts';
import { knownLeaks } from '../../engine/leaks/exposure.ts';
import { secretsInConfig } from '../../engine/leaks/held.ts';
import { isKnown } from '../../rotation/context.ts';
import { leakedAmong } from '../../rotation/leaks.ts';
import { fix } from '../../rotation/remedies/remedy.ts';
import { gainsTrackedKey, trackedInPlain } from '../../store/directory/tracked-keys.ts';
import { mendGitAdvice, trackedProblem, untrackAdvice } from '../../store/directory/tracked-text.ts';
import { type ClusterStore, credentialPath } from '../../store/index.ts';
import { readKnowledge } from '../../store/knowledge.ts';
import { whyOutdated } from '../../store/outdated-bundle.ts';
import { type ClusterContext, createClusterView } from '../cluster-view.ts';
import { hasLeakOnRecord } from '../leak-on-record.ts';
import { draftOperation } from '../operations.ts';
import { REPAIR } from '../recovery/inspect.ts';
import { readOutdated } from '../status/outdated.ts';
import { type Model, modelFor } from './encryption.ts';
import { isAmong, readSources, type Source } from './sources.ts';

/** A source whose secrets the cluster uses. */
export interface Confirmed extends Source {
  /** The config of a control plane that has them. It holds keys. */
  readonly config: string;
  readonly model: Model;
}

/** Whether a directory's bundle can be restored now. */
export interface Restorable {
  readonly source?: Confirmed | undefined;
  /** Otherwise, what the owner can do about a file that may have the current keys. */
  readonly advice?: string | undefined;
  /** Whether one such file only needs the owner's age identity. */
  readonly needsIdentity?: boolean;
}

/** Asks the nodes whether a copy or the last export has the current keys. Without such a file, it makes no call. */
export async function findRestorable(cluster: ClusterContext): Promise<Restorable> {
  const { sources, problems } = await readSources(cluster.store);
  const advice = problems.map(({ text }) => `${text} Then ichor cluster credentials restores them.`);
  for (const source of sources) {
    const answer = await confirm(cluster, source);
    if (typeof answer === 'object') return { source: answer };
    if (answer === 'refuted') continue;
    const save = source.isExport ? '' : ' Meanwhile, ichor cluster bundle-export saves them to a new file.';
    advice.push(
      `${source.document.path} has keys that the bundle lacks. Once a control plane answers, ichor cluster credentials restores them.${save}`,
    );
  }
  return { advice: advice.join(' ') || undefined, needsIdentity: problems.some((each) => each.needsIdentity) };
}

/** The step that restores the bundle from this file. */
export function restoreStep({ document, model }: Confirmed): NextStep {
  if ('obstacle' in model) return fix(model.obstacle);
  const description = `Restore the bundle and the credentials from ${document.path}.`;
  return { action: 'run', description, args: ['cluster', 'credentials'] };
}

/**
 * A source is confirmed if the directory would be current with it, it brings back no secret that a leak response has
 * revoked, and a control plane has the secrets that it adds.
 */
async function confirm(cluster: ClusterContext, source: Source): Promise<Confirmed | 'refuted' | 'unreachable'> {
  const { store, missing } = source;
  const { clock } = cluster;
  const endpoints = cluster.view.givenEndpoints;
  using view = createClusterView({ store, clock, connections: cluster.view.session.connections, endpoints });
  const { session } = view;
  const { machines } = await view.observe(draftOperation(REPAIR, clock.now()));
  if (machines.every(({ talos }) => !talos.known && talos.why === 'unreachable')) return 'unreachable';
  const { targets, revived, claim } = await readOutdated(store, session, machines);
  const isRevived = missing.some(({ target }) => revived.includes(target));
  const isRevoked = leakedAmong(await knownLeaks(store, session, machines), missing).some(({ revoked }) => revoked);
  if ((targets.length > 0 && claim === undefined) || isRevived || isRevoked) return 'refuted';
  const rotating = (await readKnowledge(store)).records.flatMap((record) => record.targets);
  for (const plane of machines.filter((each) => each.role === 'controlplane' && isKnown(each))) {
    const answer = await session.talos(plane, (client) => client.configuration('active')).catch(() => undefined);
    if (answer === undefined) continue;
    const config = answer.config.expose();
    const held = secretsInConfig(config, `the config of ${plane.name}`);
    // A rotation may have dropped a secret already, and a node need not have a local encryption key or an identity.
    const expected = missing.filter(
      ({ target }) => !rotating.includes(target) && held.some((each) => each.target === target),
    );
    // Under a KMS, two bundles can differ only in a key that no node has. That is no reason to replace a sound one.
    if (expected.length === 0 && (await isSound(cluster.store))) break;
    if (expected.every((secret) => isAmong(held, secret)))
      return { ...source, config, model: await allowedModel(cluster.store, source, { store, view, clock }) };
  }
  return 'refuted';
}

/** The model, unless the restore would be refused. The advice then covers the credentials, which are restored next. */
async function allowedModel(directory: ClusterStore, source: Source, restored: ClusterContext): Promise<Model> {
  const model = await modelFor(directory, source);
  const path = directory.kept?.bundlePath;
  if (path === undefined || 'obstacle' in model || model.document.encrypted) return model;
  const bundle = await gainsTrackedKey(path, source.document.expose());
  if (bundle === undefined || !(await hasLeakOnRecord(restored))) return model;
  const credentials = (['talosconfig', 'kubeconfig'] as const).map((name) =>
    credentialPath(directory.directory ?? '', name),
  );
  const files = [bundle, ...(await trackedInPlain(credentials))];
  const then = `restore the keys from ${source.document.path} with ichor cluster credentials`;
  const advice = mendGitAdvice(files, then) ?? untrackAdvice(files, then, path);
  return { obstacle: `This cluster has had a leak, and ${trackedProblem(files)}. ${advice}` };
}

/** Whether the bundle opens, matches any rotation in progress, and is current according to the history. */
async function isSound(store: ClusterStore): Promise<boolean> {
  return (await store.readState().catch(() => undefined)) !== undefined && !(await whyOutdated(store));
}
