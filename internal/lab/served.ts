import type { Certificate, CertificateAndKey, Fingerprint, LeafProfile, PrivateKeyPem } from '../../pkg/pki/index.ts';
import type { CertificateUse, SimMachine, World } from '../simulator/index.ts';
import type { LabNetwork } from './network.ts';

/** The listeners of one node. */
export interface Served {
  /**
   * Brings the listeners in line with the node's state: opens and closes ports, and swaps certificates. Must be cheap
   * if nothing changed.
   */
  sync(): void;
  /** Ends every listener and every connection. */
  close(): Promise<void>;
}

/** The purpose of a certificate. It determines the subject, key usages and SANs, as on a real node. */
export type LeafUse = CertificateUse;

/** Issues real certificates from the CAs in a lab's machine configs, including CAs that the user adds. */
export interface Certificates {
  /**
   * Registers the CAs of a config, with any keys, and issues the certificates that every known node needs from them.
   * Idempotent. Once it resolves, `leaf` works synchronously for those CAs. It is never called concurrently for one
   * node. The simulated controllers wait for it before they act on the config.
   */
  learn(machine: Pick<SimMachine, 'name' | 'address' | 'role'>, config: string): Promise<void>;
  /** Finds the registered CA that signed a certificate. A CA is its own issuer. */
  issuerOf(certificate: Certificate): Fingerprint | undefined;
  /** Finds a registered CA by its fingerprint. */
  ca(fingerprint: Fingerprint): Certificate | undefined;
  /**
   * The certificate that a CA issued to a node for one purpose. Every call returns the same one, which the node both
   * serves and shows in its resources. If the CA's key is unknown, throws an Error that names the CA, node and use.
   */
  leaf(machine: Pick<SimMachine, 'name' | 'address'>, use: LeafUse, issuer: Fingerprint): CertificateAndKey;
  /** Finds a registered or generated private key by its public key's fingerprint. Talos resources contain both. */
  key(publicKey: Fingerprint): PrivateKeyPem | undefined;
  /**
   * Issues a certificate that is not a node's own, such as for a kubeconfig or talosconfig. Rejects if the CA's key is
   * unknown.
   */
  issue(issuer: Fingerprint, profile: LeafProfile): Promise<CertificateAndKey>;
  /** Issues a server certificate for a CSR in PEM. Rejects if the CA's key is unknown or the CSR cannot be signed. */
  sign(issuer: Fingerprint, request: string): Promise<Certificate>;
}

/** A simulated cluster that is served over real sockets. */
export interface LabWorld {
  readonly world: World;
  readonly certificates: Certificates;
  readonly network: LabNetwork;
  /** The cluster's endpoint: an address of its own that forwards to any API server that is ready. */
  readonly endpoint: { readonly address: string; readonly port: number };
  /** Adds a line to the output of `ichor lab logs MACHINE`. The line must not contain a secret. */
  log(machine: string, line: string): void;
  /** Updates the lab's servers to match the simulation. Call it after any change made outside a scheduled event. */
  changed(): void;
}
