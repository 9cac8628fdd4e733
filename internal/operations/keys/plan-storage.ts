import type { CensusOptions } from '../../../pkg/etcd/index.ts';
import { storageMigrationApi } from '../../../pkg/kube/index.ts';
import { createIdentities } from '../../engine/index.ts';
import { inspectStorage, type StorageFindings } from '../../engine/keys/inspect.ts';
import { describeUnreadable, scan } from '../../engine/keys/scan.ts';
import { canUnreadyDecrypt } from '../../engine/keys/unready.ts';
import type { KeyContext } from '../../rotation/keys/context.ts';
import type { KeyPlan } from '../../rotation/keys/plan.ts';
import { PLACEHOLDER, planEncryption } from '../../rotation/keys/preflight.ts';
import { hasUnreadyServer } from '../../rotation/keys/storage-checked.ts';
import type { ClusterContext } from '../cluster-view.ts';

/** The findings that require a scan of etcd and a dry run of the rewrite. Changes nothing. */
export async function storageFindings(
  { store, view, clock, onActivity }: ClusterContext,
  context: KeyContext,
  { encryption }: KeyPlan,
  visit?: CensusOptions['visit'],
): Promise<StorageFindings> {
  const inspector = {
    session: view.session,
    context,
    ports: { store, clock, onActivity },
    identities: createIdentities(clock),
    visit,
  };
  const usesMigration = encryption !== undefined && context.spec.rewrite?.backend === 'StorageVersionMigration';
  if (usesMigration && (await view.session.anyKube(context.nodes, storageMigrationApi)) === undefined) {
    const message = 'the cluster does not serve StorageVersionMigration; use the built-in rewriter';
    return { problem: { reason: 'StorageUnsupported', message }, warnings: [] };
  }
  if (encryption !== undefined)
    return inspectStorage(inspector, (context.record?.encryption ?? planEncryption(context, PLACEHOLDER)).route);
  if (!hasUnreadyServer(context) || (await canUnreadyDecrypt(inspector)) === 'yes') return { warnings: [] };
  // If the plan is already refused and the scan fails too, report the original refusal.
  const census = await scan(inspector).catch(() => undefined);
  const message = census && describeUnreadable(census);
  return { ...(message !== undefined && { problem: { reason: 'ObjectUnreadable', message } }), warnings: [] };
}
