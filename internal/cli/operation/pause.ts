import { createClusterView } from '../../operations/cluster-view.ts';
import { nextOf } from '../../operations/operations.ts';
import { setOperationPaused } from '../../operations/pause.ts';
import { secondLeakAdvice } from '../../operations/recovery/escalate.ts';
import { checkExcludable } from '../../operations/resume.ts';
import { newExclusionWarning } from '../../rotation/membership/exclusions.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { clientOptionsOf } from '../clients/options.ts';
import type { Invocation } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { directoryOption, openTarget, runnerOf, type Target } from '../open-target.ts';
import { checkRunOptions } from '../rotate/check-options.ts';
import { evacuationHookOf, unreachableOf } from '../rotate/request.ts';
import { workloadOptionsOf } from '../workload-options.ts';

/** `ichor operation pause` and `ichor operation resume`: both may be said twice. */
export async function setPaused(invocation: Invocation, paused: boolean): Promise<ExitName> {
  const { options, environment } = invocation;
  const hook = evacuationHookOf(options, environment.workingDirectory);
  const { excludeNodes } = workloadOptionsOf(options);
  await using cluster = await openTarget(invocation, { names: 'operation', bundle: false });
  await checkRunOptions(invocation, cluster);
  // The engine ignores the name of a control plane too, so nodes that cannot be listed are no reason to fail.
  if (excludeNodes) checkExcludable(excludeNodes, await nodesOf(invocation, cluster).catch(() => []));
  const changed = await setOperationPaused(cluster.store, invocation.argument, {
    paused,
    ...unreachableOf(options),
    ...workloadOptionsOf(options),
    ...clientOptionsOf(options),
    ...hook,
  });
  const warning = newExclusionWarning(changed, excludeNodes);
  if (warning !== undefined) invocation.output.say(warning);
  if (!paused && isLeakResponse(changed)) invocation.output.say(secondLeakAdvice(changed));
  const { name } = changed.metadata;
  const next = nextOf(changed, await runnerOf(cluster), directoryOption(cluster));
  const text = paused
    ? `${name} is paused in stage ${changed.status.stage}; resume it with ichor operation resume ${name}${directoryOption(cluster)}`
    : `${name} resumed; ${next}`;
  await invocation.output.result(changed, text);
  return 'ok';
}

async function nodesOf({ environment }: Invocation, cluster: Target): Promise<Parameters<typeof checkExcludable>[1]> {
  if (cluster.kind === 'controller')
    return (await cluster.store.listMachines()).map(({ spec, status }) => ({
      name: spec.hostname,
      role: status?.role,
    }));
  const { store } = cluster;
  using view = createClusterView({ store, connections: await environment.connections(), clock: environment.clock });
  return await view.machines();
}
