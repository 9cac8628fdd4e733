import type { Fingerprint } from '../../pkg/pki/index.ts';
import type { CertificatesOfKey } from '../../pkg/talos/index.ts';
import type { OtherInputs } from './material.ts';

/** The purpose of a node's certificate. */
export type CertificateUse =
  | 'apid-server'
  | 'apid-client'
  | 'trustd-server'
  | 'etcd-server'
  | 'etcd-peer'
  | 'etcd-admin'
  | 'etcd-apiserver'
  | 'kube-apiserver'
  | 'apiserver-kubelet-client'
  | 'kubelet-client'
  | 'scheduler-client'
  | 'controller-manager-client'
  | 'admin-client'
  | 'front-proxy';

/** The node that holds a certificate, and the certificate's purpose. */
export interface Holder {
  readonly machine: { readonly name: string; readonly address: string };
  readonly use: CertificateUse;
}

/**
 * Provides the certificates of a simulation. In-memory tests use one leaf certificate for each CA, and a lab uses those
 * that its servers present.
 */
export interface Issuer {
  /** The certificate that a CA issued to a node, as the node's Talos resources show it. */
  pair(ca: Fingerprint, holder: Holder): CertificatesOfKey;
  /**
   * Registers the CAs of a config and issues their certificates, before the node's controllers act on it. Absent if all
   * CAs are known from the start.
   */
  learn?(
    machine: { readonly name: string; readonly address: string; readonly role: 'controlplane' | 'worker' },
    config: string,
  ): Promise<void>;
  /** Reads the config fields other than CAs. Absent in simulations where those fields never change. */
  otherInputs?(config: string): OtherInputs;
}
