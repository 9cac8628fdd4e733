import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { staleWorkloadsOf } from '../../operations/stale-workloads.ts';
import type { Invocation } from '../command.ts';
import type { OpenedTarget, Suggesting } from '../open-target.ts';
import { section } from '../rotate/plan-text.ts';
import { storeCommandFor } from '../rotate/suggest.ts';

/** On a terminal, what to do before the switch. It follows the lists of workloads and clients, and only counts them. */
export function handOffLines(
  invocation: Suggesting & Pick<Invocation, 'output'>,
  target: OpenedTarget,
  operation: TalosOperation,
): string[] {
  if (!invocation.output.people.isTerminal) return [];
  const { files } = target;
  const clients = operation.status.clients?.total ?? 0;
  const workloads = staleWorkloadsOf(operation)?.total ?? 0;
  const steps = [
    target.kind === 'controller' &&
      `Only the controller has the new keys. Export them: ${storeCommandFor(invocation, target, 'cluster bundle-export --to pending.yaml')}`,
    `Give the new credentials to every client outside the cluster, such as CI jobs and colleagues: ${files.path('talosconfig')}.new and ${files.path('kubeconfig')}.new`,
    clients > 0 && `Check that the clients listed above (${clients}) have switched.`,
    workloads > 0 &&
      `Follow the advice above for the workloads (${workloads}) that may not have loaded the new Kubernetes CA.`,
  ].filter((step) => step !== false);
  return [
    ...section('Before you switch:', steps),
    'If you are not ready, the rotation waits here, and the old credentials still work.',
  ];
}
