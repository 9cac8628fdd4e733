// The public interface of the lab and its control client.
export { askLab, readLogs, stopLab } from './control-client.ts';
export { currentTalosconfigPath } from './current-talosconfig.ts';
export { type FaultInForce, LAB_FAULTS, type LabFault } from './faults.ts';
export { checkLabOptions, type Lab, type LabOptions, startLab } from './lab.ts';
export { readLabRecord, releaseDirectory } from './lab-directory.ts';
export { LabError, type LabErrorKind } from './lab-error.ts';
export { type Launched, launchLab } from './launch.ts';
export type { LogLine } from './logs.ts';
export { LAB_CLUSTER, SETTLE_SECONDS } from './management/set-up.ts';
export type { ChangedNode, NodeChange } from './nodes.ts';
export { type Rehearsal, type RehearsalOptions, readRehearsal } from './rehearsal.ts';
export { type OpenLab, type OpenLabOptions, openLab, type RunLabOptions, runLab } from './run-lab.ts';
export type { ControllerStatus, LabStatus, MachineStatus } from './status.ts';
