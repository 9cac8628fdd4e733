import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { plannedCopies } from '../../operations/copies/notes.ts';
import { staleWorkloadsOf } from '../../operations/stale-workloads.ts';
import type { Invocation } from '../command.ts';
import { fitScreen, screenOf } from '../layout/screen.ts';
import type { OpenedTarget, Suggesting } from '../open-target.ts';
import { storeCommandFor } from '../rotate/suggest.ts';

/** The room for the question, which names the cluster. */
const PROMPT_ROWS = 4;

/** On a terminal, what to do before the switch. It follows the lists of workloads and clients, and only counts them. */
export function handOffLines(
  invocation: Suggesting & Pick<Invocation, 'output'>,
  target: OpenedTarget,
  operation: TalosOperation,
): string[] {
  const { people } = invocation.output;
  if (!people.isTerminal) return [];
  const screen = screenOf(people, PROMPT_ROWS) ?? { columns: people.columns, rows: Number.POSITIVE_INFINITY };
  const copies = plannedCopies(operation);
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
    copies !== undefined && `Replace any talosconfig or kubeconfig in these Secrets: ${copies}.`,
  ].filter((step) => step !== false);
  const waiting = operation.spec.rotation?.compromised
    ? 'Do not wait long: the leaked credentials still work.'
    : 'If you are not ready, the rotation waits here, and the old credentials still work.';
  return ['', ...fitScreen([{ title: 'Before you switch', items: steps }, waiting], screen)];
}
