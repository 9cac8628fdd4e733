import type { KeyRotationStatus, KeyStep } from '../../../api/v1alpha1/index.ts';
import { migrateSlice, type RewriteProgress, rewriteSlice } from '../../../pkg/kube/index.ts';
import { keyedResources } from '../../rotation/keys/resources.ts';
import { layoutAt } from '../../rotation/keys/route.ts';
import type { EffectResult } from '../track.ts';
import { type KeyActor, nowOf, routeOf, viaAnyServer } from './actor.ts';

type Rewrite = NonNullable<KeyRotationStatus['rewrite']>;

/** Between two slices the position is saved, the gates are checked and a pause takes effect. */
const SLICE_MS = 5_000;

const NAMED_FAILURES = 20;

/** Rewrites the next slice of objects. After a finished round, it starts another. */
export async function rewriteObjects(actor: KeyActor, step: KeyStep): Promise<EffectResult> {
  const { spec, status } = actor.context;
  const current = status.rewrite?.finishedAt === undefined ? status.rewrite : undefined;
  const round = current?.round ?? (status.rewrite?.round ?? 0) + 1;
  const options = {
    resources: keyedResources(layoutAt(routeOf(actor), step)),
    progress: current && progressOf(current),
    clock: actor.ports.clock,
    budgetMs: SLICE_MS,
  };
  const progress = await viaAnyServer(actor, (client) =>
    spec.rewrite?.backend === 'StorageVersionMigration'
      ? migrateSlice(client, { ...options, id: `${actor.owner}-${step}-${round}`.toLowerCase() })
      : rewriteSlice(client, { ...options, maxPerSecond: spec.rewrite?.perSecond }),
  );
  const failed = progress.failures.map(({ resource, namespace, name, message }) => ({
    object: [resource, namespace, name].filter(Boolean).join('/'),
    message,
  }));
  const rewrite: Rewrite = {
    ...{ step, round, total: progress.total, done: progress.rewritten },
    failed: [...(current?.failed ?? []), ...failed].slice(0, NAMED_FAILURES),
    ...(progress.done
      ? { finishedAt: nowOf(actor) }
      : {
          cursor: JSON.stringify({ resource: progress.resource, continue: progress.continue, failed: progress.failed }),
        }),
  };
  return { found: `rewrote ${rewrite.done} of ${rewrite.total} objects`, patch: { rewrite } };
}

function progressOf({ cursor = '{}', done, total }: Rewrite): RewriteProgress {
  return { failed: 0, ...JSON.parse(cursor), done: false, rewritten: done, total, failures: [] };
}
