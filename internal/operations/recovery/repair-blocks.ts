import { createIdentities } from '../../engine/index.ts';
import { reportsEtcdCas } from '../../rotation/reboot/need.ts';
import { createClusterView } from '../cluster-view.ts';
import { drainWarnings } from '../plan/drain-warnings.ts';
import type { ApplyPlan, RepairPorts } from './plan-repair.ts';

/** What would block the reboots of a repair once it has started. Changes nothing. */
export async function repairBlocks(ports: RepairPorts, plan: ApplyPlan): Promise<string[]> {
  const { observation, drift, rebootRequired, spec, next, blocked } = plan;
  const nodes = new Set([
    ...rebootRequired,
    ...observation.machines
      .filter(
        (node) => !reportsEtcdCas(node) && drift.some((each) => each.target === 'etcd' && each.machine === node.name),
      )
      .map(({ name }) => name),
  ]);
  if (next === undefined || blocked || spec.repair?.skipReboots || nodes.size === 0) return [];
  using view = createClusterView(ports);
  view.session.use(await createIdentities(ports.clock).talos(await ports.store.readState(), false));
  const { notes } = await drainWarnings({ session: view.session, store: ports.store }, observation, [...nodes]);
  // Their hints name flags of the rotate commands.
  return notes.filter(({ blocks }) => blocks).map(({ text }) => text);
}
