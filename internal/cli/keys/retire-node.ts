import { createClusterView } from '../../operations/cluster-view.ts';
import { checkRetirable, setRetired } from '../../operations/keys/retire-node.ts';
import { findOperation } from '../../operations/operations.ts';
import { CliError } from '../cli-error.ts';
import { flag, type Invocation, text } from '../command.ts';
import { clusterHeading, confirm } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import { commandFor, openTarget, runnerOf } from '../open-target.ts';

/** `ichor operation retire-node` */
export async function retireNode(invocation: Invocation): Promise<ExitName> {
  const { options, environment, output } = invocation;
  const node = text(options, 'node');
  if (node === undefined)
    throw new CliError('usage', '--node is required', 'Name the lost control plane, as kubectl get nodes does.');
  await using target = await openTarget(invocation, { names: 'operation', bundle: true });
  const { store } = target;
  const { clock } = environment;
  using view = createClusterView({ store, connections: await environment.connections(), clock });
  const operation = await findOperation(store, invocation.argument);
  const retires = !flag(options, 'cancel');
  if (retires) {
    await checkRetirable({ store, view, clock }, operation, node);
    const question = `Remove ${node} from etcd and Kubernetes? It must be wiped before it can join again.`;
    if (!(await confirm(invocation, await clusterHeading(target, view), question))) return 'declined';
  }
  const changed = await setRetired({ store, view, clock }, operation.metadata.name, node, retires);
  const next =
    (await runnerOf(target)) === undefined
      ? ` To resume it, run: ${commandFor(invocation, target, 'cluster rotate-key')}`
      : '';
  await output.result(
    changed,
    `The rotation will ${retires ? `remove ${node} and finish without it` : `not remove ${node}`}.${next}`,
  );
  return 'ok';
}
