import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import type { CertificateAndKey } from '../../../pkg/pki/index.ts';
import type { TalosMachine } from '../../../pkg/talos/index.ts';

/** One machine of a cluster under test. */
export interface TargetMachine {
  readonly name: string;
  readonly address: string;
  readonly role: 'controlplane' | 'worker';
}

/** A healthy cluster whose nodes serve the Talos API. The suite cannot tell whether it is real or simulated. */
export interface TalosTarget {
  /** The cluster's nodes, with the control planes first. */
  readonly machines: readonly TargetMachine[];
  /** The secrets that the cluster was created with. */
  readonly bundle: SecretsBundle;
  /** An administrator's client certificate by the Talos CA of `bundle`. */
  readonly credentials: CertificateAndKey;
}

/** The clients and data that the suites use, created once the target is running. */
export interface Subject {
  readonly target: TalosTarget;
  /** Returns an admin Talos client for the named node. It is closed when the suite ends. */
  machine(name: string): TalosMachine;
  readonly controlPlanes: readonly TalosMachine[];
  readonly workers: readonly TalosMachine[];
  readonly all: readonly TalosMachine[];
  readonly first: TalosMachine;
}
