import {
  APICertsSpec,
  EtcdCertsSpec,
  EtcdRootSpec,
  KubeletSpec,
  OSRootSpec,
} from '../../../proto/generated/talos/resources/secrets.ts';
import { type Certificate, type Fingerprint, joinFingerprints, Secret } from '../../pki/index.ts';
import { type CertificatesOfKey, readAccepted, readAddress, readPair } from '../fields.ts';
import type { ResourceKind } from '../resource.ts';

const NAMESPACE = 'secrets';

/**
 * The CAs of the Talos API. On a worker, `issuing` is undefined, and `accepted` is the list from its own config, not
 * the list that its apid gets from trustd.
 */
export interface OsRoot {
  readonly issuing: CertificatesOfKey | undefined;
  /** `machine.acceptedCAs` in order, the issuing one appended last. */
  readonly accepted: readonly Certificate[];
  readonly sanIps: readonly string[];
  readonly sanDnsNames: readonly string[];
  /** Fingerprint of `machine.token`. */
  readonly token?: Fingerprint | undefined;
}

export const OS_ROOT: ResourceKind<OsRoot> = {
  type: 'OSRootSecrets.secrets.talos.dev',
  namespace: NAMESPACE,
  id: 'os',
  decode(bytes) {
    const spec = OSRootSpec.decode(bytes);
    return {
      issuing: readPair(spec.issuingCa, 'OSRootSecrets/os issuingCA'),
      accepted: readAccepted(spec.acceptedCAs, 'OSRootSecrets/os acceptedCAs'),
      sanIps: spec.certSaniPs.map((address) => readAddress(address.ip)),
      sanDnsNames: spec.certSandnsNames,
      token: joinFingerprints({ talosToken: tokenOf(spec.token) })['talos-token'],
    };
  },
};

/** The etcd CA, which etcd and the API server also trust. It is a bundle during a rotation. Control planes only. */
export interface EtcdRoot {
  readonly ca: CertificatesOfKey | undefined;
  /**
   * Every CA in etcd's trust file, the issuing CA first. Absent before Talos 1.15, where that file holds the
   * certificates of `ca`.
   */
  readonly accepted?: readonly Certificate[];
}

export const ETCD_ROOT: ResourceKind<EtcdRoot> = {
  type: 'EtcdRootSecrets.secrets.talos.dev',
  namespace: NAMESPACE,
  id: 'etcd',
  decode(bytes) {
    const spec = EtcdRootSpec.decode(bytes);
    const accepted = readAccepted(spec.acceptedCAs, 'EtcdRootSecrets/etcd acceptedCAs');
    return { ca: readPair(spec.etcdCa, 'EtcdRootSecrets/etcd etcdCA'), ...(accepted.length > 0 && { accepted }) };
  },
};

/** The four leaf certificates that the etcd CA issued for this node. Control planes only. */
export interface EtcdCertificates {
  readonly server: CertificatesOfKey | undefined;
  readonly peer: CertificatesOfKey | undefined;
  readonly admin: CertificatesOfKey | undefined;
  readonly apiServer: CertificatesOfKey | undefined;
}

export const ETCD_CERTIFICATES: ResourceKind<EtcdCertificates> = {
  type: 'EtcdSecrets.secrets.talos.dev',
  namespace: NAMESPACE,
  id: 'etcd',
  decode(bytes) {
    const spec = EtcdCertsSpec.decode(bytes);
    return {
      server: readPair(spec.etcd, 'EtcdSecrets/etcd etcd'),
      peer: readPair(spec.etcdPeer, 'EtcdSecrets/etcd etcdPeer'),
      admin: readPair(spec.etcdAdmin, 'EtcdSecrets/etcd etcdAdmin'),
      apiServer: readPair(spec.etcdApiServer, 'EtcdSecrets/etcd etcdAPIServer'),
    };
  },
};

/** apid's certificates and accepted CAs. A worker gets its list of accepted CAs from a control plane's trustd. */
export interface ApiCertificates {
  readonly server: CertificatesOfKey | undefined;
  readonly client: CertificatesOfKey | undefined;
  readonly accepted: readonly Certificate[];
}

export const API_CERTIFICATES: ResourceKind<ApiCertificates> = {
  type: 'ApiCertificates.secrets.talos.dev',
  namespace: NAMESPACE,
  id: 'api',
  decode(bytes) {
    const spec = APICertsSpec.decode(bytes);
    return {
      server: readPair(spec.server, 'ApiCertificates/api server'),
      client: readPair(spec.client, 'ApiCertificates/api client'),
      accepted: readAccepted(spec.acceptedCAs, 'ApiCertificates/api acceptedCAs'),
    };
  },
};

/** The Kubernetes CAs that the kubelet trusts; a change of this list, its order included, restarts the kubelet. */
export interface KubeletSecrets {
  readonly endpoint: string;
  readonly accepted: readonly Certificate[];
  /** Fingerprint of `cluster.token`. */
  readonly bootstrapToken?: Fingerprint | undefined;
}

export const KUBELET_SECRETS: ResourceKind<KubeletSecrets> = {
  type: 'KubeletSecrets.secrets.talos.dev',
  namespace: NAMESPACE,
  id: 'kubelet',
  decode(bytes) {
    const spec = KubeletSpec.decode(bytes);
    const token = tokenOf(spec.bootstrapTokenId && `${spec.bootstrapTokenId}.${spec.bootstrapTokenSecret}`);
    return {
      endpoint: spec.endpoint?.fullPath ?? '',
      accepted: readAccepted(spec.acceptedCAs, 'KubeletSecrets/kubelet acceptedCAs'),
      bootstrapToken: joinFingerprints({ bootstrapToken: token })['bootstrap-token'],
    };
  },
};

function tokenOf(text: string): Secret<'token'> | undefined {
  return text === '' ? undefined : Secret.of('token', text);
}
