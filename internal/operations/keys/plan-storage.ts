import { createIdentities } from '../../engine/index.ts';
import { type Inspector, inspectStorage, type StorageFindings } from '../../engine/keys/inspect.ts';
import { describeUnreadable, scan } from '../../engine/keys/scan.ts';
import type { KeyContext } from '../../rotation/keys/context.ts';
import type { KeyPlan } from '../../rotation/keys/plan.ts';
import { PLACEHOLDER, planEncryption } from '../../rotation/keys/preflight.ts';
import { hasUnreadyServer } from '../../rotation/keys/storage-checked.ts';
import type { ClusterContext } from '../cluster-view.ts';

/** Adds to a plan what only etcd and a dry run of the rewrite can show. Changes nothing. */
export async function withStorageFindings(
  { store, view, clock }: ClusterContext,
  context: KeyContext,
  plan: KeyPlan,
): Promise<KeyPlan> {
  const inspector = { session: view.session, context, ports: { store, clock }, identities: createIdentities(clock) };
  const { problem, warnings } = await findingsFor(inspector, plan);
  return { ...plan, warnings: [...warnings, ...plan.warnings], ...(problem && { refusal: problem }) };
}

async function findingsFor(inspector: Inspector, { encryption }: KeyPlan): Promise<StorageFindings> {
  const { context } = inspector;
  if (encryption !== undefined)
    return inspectStorage(inspector, (context.record?.encryption ?? planEncryption(context, PLACEHOLDER)).route);
  if (!hasUnreadyServer(context)) return { warnings: [] };
  // The plan is refused already. If the scan fails too, that refusal stands.
  const census = await scan(inspector).catch(() => undefined);
  const message = census && describeUnreadable(census);
  return { ...(message !== undefined && { problem: { reason: 'ObjectUnreadable', message } }), warnings: [] };
}
