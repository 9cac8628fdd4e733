import { readAccess } from '../../engine/access/inventory.ts';
import type { AccessList } from '../../rotation/access/model.ts';
import type { ClusterContext } from '../cluster-view.ts';

/** Lists the access that a rotation would leave in place. Errors: those of the store and of listing the nodes. */
export async function listAccess({ store, view }: Pick<ClusterContext, 'store' | 'view'>): Promise<AccessList> {
  const machines = await view.machines();
  return readAccess({ store, session: view.session, machines, strays: view.strays() });
}
