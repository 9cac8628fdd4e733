// Public API for the CLI, the simulator and the controller.

export { StaleOperationError } from '../store/index.ts';
export { createConnections } from './connections.ts';
// Internal API for tests, and for code that observes a cluster without an operation.
export { createIdentities } from './identities.ts';
export { type ListedMachine, listMachines, NO_ENDPOINTS } from './machines.ts';
export { kubeletsSignedBy } from './observe/kubelet-serving.ts';
export { createMemory, observe } from './observe/observe.ts';
export { type Located, locate, type UnreachableEndpoint, unreachableEndpoints } from './observe/refusals.ts';
export { type ConfigReader, createConfigReader, digestOf } from './observe/standing.ts';
export { parseOwner } from './observe/workloads.ts';
export type {
  AuditEntry,
  ClusterState,
  Connections,
  EngineStore,
  EvacuationHook,
  HookCall,
  HttpsOutcome,
  HttpsProbe,
  OperationChange,
  Ports,
} from './ports.ts';
export { isNoRoute, type KubeAddress, userEndpoint } from './reach/kube-clients.ts';
export { createEngine, type Engine, type EngineOptions, type Reconciled } from './reconcile.ts';
export { type Announcer, createAnnouncer } from './report/announcer.ts';
export { saysTheSame } from './report/report.ts';
export { type RunEnd, type RunOptions, runOperation } from './run.ts';
export { createSession, type MachineRef, type Readers, type Session } from './session.ts';
