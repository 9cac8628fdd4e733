import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { ClusterView } from '../../operations/cluster-view.ts';
import { operationName, operationUnderWay } from '../../operations/operations.ts';
import { checkWithdrawable, declareLeak, revisionOf } from '../../operations/policy/leak.ts';
import type { RotationRequest } from '../../operations/request.ts';
import { DEFAULT_SETTINGS } from '../../rotation/context.ts';
import { type GoverningPolicy, pairPolicy, revisionAfterLeak, targetsBesideKey } from '../../rotation/keys/pair.ts';
import { createSilentLogger } from '../../telemetry/index.ts';
import { flag, type Invocation } from '../command.ts';
import { clusterHeading, confirm } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import type { Target } from '../open-target.ts';
import { runRotation } from './run.ts';

interface Member {
  readonly cluster: Target;
  readonly view: ClusterView;
}

/**
 * After a leak on a member of a pair, its policy replaces the encryption key. Returns the request for the other secrets,
 * once no revision is in their way, or the exit code if there is nothing more to do here.
 */
export async function leaveKeyToPair(
  invocation: Invocation,
  { cluster, view }: Member,
  request: RotationRequest,
): Promise<RotationRequest | ExitName> {
  const { targets, rotation } = request;
  if (cluster.kind !== 'controller' || rotation?.compromised !== true || targets === undefined) return request;
  const policy = pairPolicy(await cluster.store.policies?.());
  if (policy === undefined) return request;
  if (targets.join() === 'etcd-encryption') return await declare(invocation, { cluster, view }, policy);

  const underWay = await operationUnderWay(cluster.store);
  const isRevision = underWay !== undefined && revisionOf(underWay) !== undefined;
  // A rotation that started before the cluster joined the pair keeps its targets.
  if (underWay && !isRevision && targetsOfOperation(underWay).includes('etcd-encryption')) return request;
  if (isRevision && !flag(invocation.options, 'dryRun')) {
    await checkWithdrawable(cluster.client, policy, underWay);
    const end = await withdraw(invocation, { cluster, view }, underWay);
    if (end !== undefined) return end;
  }
  return { ...request, targets: targetsBesideKey(targets) ?? targets };
}

async function declare(invocation: Invocation, { cluster, view }: Member, policy: GoverningPolicy): Promise<ExitName> {
  const { output, options, environment } = invocation;
  const { clock } = environment;
  const heading = await clusterHeading(cluster, view);
  const steps = revisionAfterLeak(policy).join(' ');
  output.say(
    `${heading}\nUnless the key is listed already, this lists the whole bundle as leaked. The other eight secrets then stay in use, and are reported as exposed.`,
  );
  if (flag(options, 'dryRun')) {
    await output.result({ blocked: null, policy: policy.name }, steps);
    return 'ok';
  }
  if (!(await confirm(invocation, heading, `Have the pair ${policy.name} replace its key?`))) return 'declined';
  const listed = await declareLeak({ store: cluster.store, view, clock }, operationName(clock.now(), 'leak'));
  await output.result({ end: 'stopped', policy: policy.name, listed }, steps);
  return 'handoff';
}

/** Aborts the operation of a revision that waits for approval. Its policy does not retry for an hour. */
async function withdraw(
  invocation: Invocation,
  { cluster, view }: Member,
  operation: TalosOperation,
): Promise<ExitName | undefined> {
  const { environment, output, options } = invocation;
  const { name } = operation.metadata;
  const question = `Revision ${revisionOf(operation)} of the pair is pending, and its key has leaked too. Abort ${name}?`;
  if (!(await confirm(invocation, await clusterHeading(cluster, view), question))) return 'declined';
  output.say(`Aborting ${name}, the pair's pending revision.`);
  await cluster.store.deleteOperation(name);
  const log = createSilentLogger();
  const context = { environment, output, options, cluster, view, log, follow: true, yes: false };
  const { end } = await runRotation({ ...context, settings: DEFAULT_SETTINGS }, name);
  return end === 'detached' ? 'detached' : undefined;
}
