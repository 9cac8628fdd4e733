export { createSimConnections } from './connections.ts';
export {
  createFaultPlan,
  createProcess,
  type Fault,
  type FaultPlan,
  OUTCOMES,
  type Outcome,
  outcomesOf,
  STORE_OUTCOMES,
} from './faults.ts';
export { createFleetCluster, type FleetCluster, type FleetOptions } from './fleet.ts';
export { BUNDLE_TEXTS } from './hand-edits.ts';
export { KEY_FLAWS, type KeyFlaw } from './key-source.ts';
export { createSimStore, type SimStore } from './store.ts';
export { isViewFault, KUBE_VIEWS, TALOS_VIEWS, type ViewFault } from './views/view-faults.ts';
