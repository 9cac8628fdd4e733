import { createClusterView } from '../../operations/cluster-view.ts';
import { reencryptObjects } from '../../operations/keys/reencrypt.ts';
import { flag, type Invocation } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { checkName } from '../export/export-bundle.ts';
import { openTarget } from '../open-target.ts';
import { announceActivity } from '../progress/activity.ts';

/** `ichor etcd reencrypt` */
export async function reencrypt(invocation: Invocation): Promise<ExitName> {
  const { options, environment, output } = invocation;
  const dryRun = flag(options, 'dryRun');
  // This command takes no lock: each write is conditional, and a blocked rotation may be waiting for this repair.
  await using target = await openTarget(invocation, { bundle: true, readOnly: true });
  if (target.kind === 'directory') await checkName(invocation, target);
  const { store } = target;
  const { clock } = environment;
  using view = createClusterView({ store, clock, connections: await environment.connections() });

  const { onActivity } = announceActivity(environment);
  const objects = await reencryptObjects({ store, view, clock, onActivity }, { dryRun });

  const lines = objects.map(({ key, from, to, problem }) =>
    problem === undefined
      ? `${dryRun ? 'Would re-encrypt' : 'Re-encrypted'} ${key} from the retired ${from} to ${to}`
      : `Cannot re-encrypt ${key} from ${from}: ${problem}`,
  );
  await output.result({ dryRun, objects }, lines.join('\n') || 'Every object in etcd has its key on a control plane.');
  return objects.some(({ problem }) => problem !== undefined) ? 'check-failed' : 'ok';
}
