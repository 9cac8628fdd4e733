import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { previewClients } from '../../operations/clients/preview.ts';
import type { ClusterView } from '../../operations/cluster-view.ts';
import { readEvidence } from '../../store/evidence.ts';
import { accessLines, afterLeakLines, previewLines } from '../clients/text.ts';
import type { Invocation } from '../command.ts';
import type { Target } from '../open-target.ts';
import type { Rotation, Shown, ShownPlan } from './rotation.ts';

/** Adds the clients that will be cut off to a plan, and after a leak the access that will remain. */
export async function withClients(
  plan: ShownPlan,
  { environment }: Pick<Invocation, 'environment'>,
  { view, rotation: { request } }: { readonly view: ClusterView; readonly rotation: Rotation },
): Promise<ShownPlan> {
  const { targets, access } = plan;
  const isThorough = request.dryRun || Boolean(request.given.waitForClientsSeconds) || access !== undefined;
  const options = { connections: await environment.connections(), targets, isThorough };
  const clients = await previewClients({ view, clock: environment.clock }, options);
  const lines = [
    plan.text,
    ...(clients === undefined ? [] : ['', ...previewLines(clients)]),
    ...(access === undefined
      ? []
      : ['', 'The rotation does not remove this access:', ...accessLines(access).map((line) => `  ${line}`)]),
  ];
  return { ...plan, value: { ...plan.value, clients, access }, text: lines.join('\n') };
}

/** Adds the use of old credentials and the changes in access to the summary of a rotation after a leak. */
export async function withLeakFindings(
  summary: Shown,
  operation: TalosOperation | undefined,
  { store }: Target,
): Promise<Shown> {
  const evidence = operation?.spec.rotation?.compromised
    ? await readEvidence(store, operation.metadata.name)
    : undefined;
  if (evidence?.accessChanges === undefined) return summary;
  const { oldCredentialUse, accessChanges } = evidence;
  return {
    value: { ...summary.value, oldCredentialUse, accessChanges },
    text: [summary.text, '', ...afterLeakLines(evidence)].join('\n'),
  };
}
