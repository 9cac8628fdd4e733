import { secondLeakAdvice } from '../../operations/admission/rotation.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { nextOf } from '../../operations/operations.ts';
import { setOperationPaused } from '../../operations/pause.ts';
import { type NamedNode, newExclusionWarning } from '../../rotation/membership/exclusions.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { clientOptionsOf } from '../clients/options.ts';
import type { Invocation } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { directoryOptions, type OpenedTarget, openTarget, remedyCommands, runnerOf } from '../open-target.ts';
import { checkRunOptions } from '../rotate/check-options.ts';
import { evacuationHookOf, unreachableOf } from '../rotate/request.ts';
import { workloadOptionsOf } from '../workload-options.ts';
import { namedOperation } from './named-operation.ts';

/** `ichor operation pause` and `ichor operation resume`. Both are idempotent. */
export async function setPaused(invocation: Invocation, paused: boolean): Promise<ExitName> {
  const { options, environment } = invocation;
  const hook = evacuationHookOf(options, environment.workingDirectory);
  const { excludeNodes } = workloadOptionsOf(options);
  await using cluster = await openTarget(invocation, { names: 'operation', bundle: false });
  await checkRunOptions(invocation, cluster);
  const { store } = cluster;
  const { clock } = environment;
  using view = createClusterView({ store, connections: await environment.connections(), clock });
  const changed = await setOperationPaused(
    { store, view, clock, commandText: remedyCommands(invocation, cluster) },
    await namedOperation(invocation, cluster),
    { paused, ...unreachableOf(options), ...workloadOptionsOf(options), ...clientOptionsOf(options), ...hook },
    () => registeredNodes(cluster),
  );
  const warning = newExclusionWarning(changed, excludeNodes);
  if (warning !== undefined) invocation.output.say(warning);
  if (!paused && isLeakResponse(changed)) invocation.output.say(secondLeakAdvice(changed));
  const { name } = changed.metadata;
  const selection = directoryOptions(invocation, cluster, paused ? 'operation resume' : 'cluster rotate');
  const next = nextOf(changed, await runnerOf(cluster), selection);
  const text = paused
    ? `${name} is paused in stage ${changed.status.stage}; resume it with ichor operation resume ${name}${selection}`
    : `${name} resumed; ${next}`;
  await invocation.output.result(changed, text);
  return 'ok';
}

async function registeredNodes(cluster: OpenedTarget): Promise<NamedNode[]> {
  const machines = cluster.kind === 'controller' ? await cluster.store.listMachines() : [];
  return machines.map(({ spec, status }) => ({ name: spec.hostname, role: status?.role, address: status?.address }));
}
