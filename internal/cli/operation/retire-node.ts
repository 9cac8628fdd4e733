import { createClusterView } from '../../operations/cluster-view.ts';
import { findOperation, resumeCommand } from '../../operations/operations.ts';
import { planRetirement, type Retirement, setRetired } from '../../operations/recovery/nodes/retire.ts';
import { CliError } from '../cli-error.ts';
import { flag, type Invocation, text } from '../command.ts';
import { clusterHeading, confirm } from '../confirm.ts';
import type { ExitName } from '../exit-codes.ts';
import { commandFor, openTarget, runnerOf } from '../open-target.ts';
import { namedOperation } from './named-operation.ts';

/** `ichor operation retire-node` */
export async function retireNode(invocation: Invocation): Promise<ExitName> {
  const { options, environment, output } = invocation;
  const node = text(options, 'node');
  if (node === undefined)
    throw new CliError('usage', '--node is required', 'Name the lost control plane, as kubectl get nodes does.');
  const [cancels, replace] = [flag(options, 'cancel'), flag(options, 'replace')];
  if (cancels && replace) throw new CliError('usage', '--cancel and --replace cannot be used together');
  await using target = await openTarget(invocation, { names: 'operation', bundle: true });
  const { store } = target;
  const { clock } = environment;
  using view = createClusterView({ store, connections: await environment.connections(), clock });
  const operation = await findOperation(store, await namedOperation(invocation, target));
  const retirement = cancels ? undefined : await planRetirement({ store, view, clock }, operation, node);
  if (retirement !== undefined) {
    if (!replace) output.say(costOf(retirement));
    if (!(await confirm(invocation, await clusterHeading(target, view), questionOf(retirement, replace))))
      return 'declined';
  }
  const request = retirement && { ...retirement.request, ...(replace && { replace }) };
  const changed = await setRetired({ store, clock }, operation.metadata.name, node, request);
  const resume = commandFor(invocation, target, resumeCommand(operation).replace('ichor ', ''));
  const unpause = commandFor(invocation, target, `operation resume ${operation.metadata.name}`);
  const paused = changed.spec.paused ? ` It is paused, and removes no node until you run: ${unpause}` : '';
  const next = paused || ((await runnerOf(target)) === undefined ? ` To resume it, run: ${resume}` : '');
  const then = replace ? 'wait for a replacement' : 'finish without it';
  await output.result(
    changed,
    `The operation will ${cancels ? `not remove ${node}` : `remove ${node} and ${then}`}.${next}`,
  );
  return 'ok';
}

function costOf({ remaining, interruptsApi }: Retirement): string {
  const cost = interruptsApi
    ? 'With 2 etcd members, each reboot in this operation interrupts the Kubernetes API until the node is back. If it does not come back, etcd must be recovered from a snapshot.'
    : `The operation continues with ${remaining} etcd members.`;
  return `${interruptsApi ? 'warning: ' : ''}${cost} To wait for a new control plane instead, add --replace.`;
}

function questionOf({ request: { name }, isGone }: Retirement, replace: boolean): string {
  if (isGone) return replace ? `Wait for a replacement of ${name}?` : `Finish without a replacement of ${name}?`;
  return `Remove ${name} from etcd and Kubernetes? It must be wiped before it can join again.`;
}
