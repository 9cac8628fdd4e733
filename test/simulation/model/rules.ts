/**
 * The rules of the protocol. Each can be omitted to show why it is needed: without it, the exploration finds a
 * violation.
 */
export interface Rules {
  /** The new keys are stored before any node receives them. */
  readonly keysStoredFirst: boolean;
  /** A node is updated only while the cluster is healthy and the previous node is verified. */
  readonly proofBetweenMachines: boolean;
  /** A stage ends only when every node is verified. */
  readonly stageProved: boolean;
  /** The control planes are rebooted after all of them have received the config of Accepting. */
  readonly rollAfterAccepting: boolean;
  /** The control planes are rebooted after all of them have received the config of Dropping. */
  readonly rollAfterDropping: boolean;
  /** Only a reboot shows that a node has loaded its certificates. A restart of etcd alone does not. */
  readonly bootIsEvidence: boolean;
  /** A machine is cordoned before its reboot. */
  readonly cordon: boolean;
  /** A node is drained before its reboot. */
  readonly drain: boolean;
  /** The cluster is healthy before Ichor requests a reboot. */
  readonly gateBeforeReboot: boolean;
  /** The cluster is healthy before Ichor repeats a reboot request. */
  readonly gateBeforeRetry: boolean;
  /** The node and its boot ID are written to the status before the reboot request is sent. */
  readonly markerFirst: boolean;
  /** A call is recorded in the status before it is sent. */
  readonly noteFirst: boolean;
  /** The boot ID is read again just before a call is sent. */
  readonly bootCheckedAtCall: boolean;
  /** While the status records a pending reboot, Ichor does nothing else. */
  readonly oneAtATime: boolean;
  /** After a lost reply nothing is sent until the call can no longer land. */
  readonly quiescence: boolean;
  /** A pending reboot is cleared from the status when the cluster is healthy, not as soon as the node is reachable. */
  readonly gateAfterReboot: boolean;
  /** If a node boots with an older config, its pending reboot is cleared so that the node is updated again. */
  readonly rearm: boolean;
  /** During a reboot, Ichor does not wait for certificates that a node gets only with its next config apply. */
  readonly passNotWaitedFor: boolean;
  /** Ichor repeats a reboot request that had no effect. */
  readonly retry: boolean;
  /** A reboot stays pending if a repeated request is refused, because the node may have accepted the first request. */
  readonly repetitionKeepsMarker: boolean;
  /** A machine is uncordoned when it is back. */
  readonly uncordon: boolean;
  /** A node that was being drained is uncordoned if it no longer needs a reboot. */
  readonly release: boolean;
}

/** The actual protocol, with every rule enabled. */
export const RULES: Rules = {
  keysStoredFirst: true,
  proofBetweenMachines: true,
  stageProved: true,
  rollAfterAccepting: true,
  rollAfterDropping: true,
  bootIsEvidence: true,
  cordon: true,
  drain: true,
  gateBeforeReboot: true,
  gateBeforeRetry: true,
  markerFirst: true,
  noteFirst: true,
  bootCheckedAtCall: true,
  oneAtATime: true,
  quiescence: true,
  gateAfterReboot: true,
  rearm: true,
  passNotWaitedFor: true,
  retry: true,
  repetitionKeepsMarker: true,
  uncordon: true,
  release: true,
};

/** Which cluster and which rotation is explored. */
export interface Shape {
  readonly controlPlanes: number;
  /** Whether the rotation has a hand-off stage, in which users switch to new credentials. */
  readonly handOff: boolean;
  /** Whether a new config restarts kube-apiserver, as when the Kubernetes CA is rotated together with the etcd CA. */
  readonly restartsPods: boolean;
  /** Whether the probe of etcd's serving certificate can fail, which causes reboots in Issuing too. */
  readonly probeFails: boolean;
  /** Whether the node that signs kubelet certificates is updated last in Dropping. In the model, any node may be it. */
  readonly signerLast: boolean;
  /** How many nodes can be disrupted by external faults at the same time. */
  readonly disturbedAtOnce: number;
}

/** Everything that the transitions depend on. */
export interface Model {
  readonly shape: Shape;
  readonly rules: Rules;
}
