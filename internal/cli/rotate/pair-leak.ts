import type { ClusterView } from '../../operations/cluster-view.ts';
import { operationName } from '../../operations/operations.ts';
import { declareSharedKey } from '../../operations/policy/leak.ts';
import { type GoverningPolicy, revisionAfterLeak } from '../../rotation/keys/pair.ts';
import { flag, type Invocation } from '../command.ts';
import { clusterHeading, confirm } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import type { OpenedTarget } from '../open-target.ts';

interface Member {
  readonly cluster: OpenedTarget;
  readonly view: ClusterView;
}

/**
 * Handles a leak of only the encryption key that an Active/Standby pair shares. It records the leak and creates no
 * operation, because the pair's policy replaces the key.
 */
export async function leaveKeyToPair(
  invocation: Invocation,
  { cluster, view }: Member,
  policy: GoverningPolicy,
): Promise<ExitName> {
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
  const listed = await declareSharedKey({ store: cluster.store, view, clock }, operationName(clock.now(), 'leak'));
  await output.result({ end: 'stopped', policy: policy.name, listed }, steps);
  return 'handoff';
}
