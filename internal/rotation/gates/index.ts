import type { Context, Gate } from '../context.ts';
import { apiServersReady } from './api-servers-ready.ts';
import { bundleIsThisClusters } from './bundle-is-this-clusters.ts';
import { certificatesPass } from './certificates-pass.ts';
import { clocksAgree } from './clocks-agree.ts';
import { configurationsFit } from './configurations-fit.ts';
import { controlPlanePodsReady } from './control-plane-pods-ready.ts';
import { etcdIsWhole } from './etcd-is-whole.ts';
import { etcdKeepsQuorum } from './etcd-keeps-quorum.ts';
import { etcdPkiLoaded } from './etcd-pki-loaded.ts';
import { everyMachineKnown } from './every-machine-known.ts';
import { everyMachineListed } from './every-machine-listed.ts';
import { noForeignConfiguration } from './no-foreign-configuration.ts';
import { noOtherOperation } from './no-other-operation.ts';
import { nobodyCordoned } from './nobody-cordoned.ts';
import { nodesReady } from './nodes-ready.ts';
import { nothingStaged } from './nothing-staged.ts';
import { safeToReboot } from './safe-to-reboot.ts';
import { stateHealthy } from './state-healthy.ts';
import { versionsSupported } from './versions-supported.ts';

/** The gates that run before anything is written. */
export const PREFLIGHT: readonly Gate[] = [
  noOtherOperation,
  everyMachineKnown,
  everyMachineListed,
  etcdKeepsQuorum,
  versionsSupported,
  certificatesPass,
  bundleIsThisClusters,
  configurationsFit,
  nothingStaged,
  stateHealthy,
  etcdIsWhole,
  apiServersReady,
  nodesReady,
  nobodyCordoned,
  clocksAgree,
  safeToReboot,
];

/**
 * The gates that replace `PREFLIGHT` when a rotation resumes from the record of a deleted operation. The nodes may then
 * be at any stage.
 */
const ADOPTION: readonly Gate[] = [noOtherOperation, everyMachineKnown];

/** The gates that run before this rotation starts. */
export function gatesOfStart({ observation }: Context): readonly Gate[] {
  return observation.store.material === undefined ? PREFLIGHT : ADOPTION;
}

/** The gates that run before a config is applied to a node, and before a stage ends. */
export const BEFORE_CHANGE: readonly Gate[] = [
  everyMachineKnown,
  noForeignConfiguration,
  stateHealthy,
  etcdIsWhole,
  apiServersReady,
  nodesReady,
];

/** The gates that run before a new CA is removed from a node. An unreachable node must not block an abort forever. */
export const TAKING_BACK: readonly Gate[] = [noForeignConfiguration, etcdIsWhole, apiServersReady, nodesReady];

/** The gates that run before anything that may take an etcd member down. */
export const BEFORE_ETCD_RESTART: readonly Gate[] = [...BEFORE_CHANGE, nobodyCordoned, etcdKeepsQuorum];

/** The gates that run before a control plane is rebooted. */
export const BEFORE_REBOOT: readonly Gate[] = [...BEFORE_ETCD_RESTART, etcdPkiLoaded, safeToReboot];

/** The gates that run before a rebooted control plane is uncordoned. Uncordoning does not put quorum at risk. */
export const AFTER_REBOOT: readonly Gate[] = [...BEFORE_CHANGE, etcdPkiLoaded];

/** The gates that run before a stage counts as verified. */
export const STAGE_PROVED: readonly Gate[] = [...BEFORE_CHANGE, everyMachineListed, controlPlanePodsReady];

/** The plan's description of what each gate checks. */
export const GATE_TEXTS: ReadonlyMap<Gate, string> = new Map([
  [noOtherOperation, 'no other operation is in progress on this cluster'],
  [everyMachineKnown, 'every node is reachable and the node list is complete'],
  [everyMachineListed, 'every machine in discovery has a Node'],
  [etcdKeepsQuorum, 'the number of control planes is odd, if they are rebooted'],
  [versionsSupported, 'every node runs a supported Talos version'],
  [certificatesPass, 'the old and new CAs are valid'],
  [bundleIsThisClusters, 'every node matches the bundle'],
  [configurationsFit, 'every machine config can be rotated'],
  [nothingStaged, 'no node has a staged or trial config'],
  [stateHealthy, 'the STATE partition of every node is healthy'],
  [safeToReboot, 'a node that is rebooted can reach a time server and has no staged upgrade'],
  [noForeignConfiguration, 'no config was changed outside Ichor'],
  [etcdIsWhole, 'etcd is healthy, with a leader, one voter per control plane and no alarms'],
  [apiServersReady, 'kube-apiserver is ready on every control plane'],
  [nodesReady, 'every Node has reported Ready since its last boot'],
  [nobodyCordoned, 'no other control plane is cordoned'],
  [clocksAgree, 'the node clocks agree with this host'],
  [etcdPkiLoaded, "every control plane holds the stage's etcd certificates"],
  [controlPlanePodsReady, 'every control plane pod is Ready'],
]);
