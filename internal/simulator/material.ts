import type { MachineConfigView } from '../../pkg/machineconfig/index.ts';
import type { Certificate, Fingerprint } from '../../pkg/pki/index.ts';

/** The CAs that Talos's controllers derive from a config, in the order in which its resources list them. */
export interface Material {
  readonly talos: { readonly issuing: Certificate | undefined; readonly accepted: readonly Certificate[] };
  /** The issuing and accepted Kubernetes CAs. Undefined on workers, as are `aggregator` and `etcd`. */
  readonly kubernetes: CaMaterial | undefined;
  readonly aggregator: CaMaterial | undefined;
  readonly etcd: EtcdMaterial | undefined;
  /** The CAs that the kubelet trusts. */
  readonly kubelet: readonly Certificate[];
  /** The inputs of Talos's KubernetesRootSecrets, serialized for comparison. A change restarts the static pods. */
  readonly kubernetesKey: string;
  /** The port of kube-apiserver, which is an argument of its static pod. */
  readonly apiServerPort: number | undefined;
}

/** The config fields other than CAs, serialized so that two strings are equal if Talos would treat them the same. */
export interface OtherInputs {
  /** The inputs of the apid and trustd certificates: the token and the SANs. */
  readonly talos: string;
  /** The extra SANs of the node. */
  readonly machineNames: string;
  /** The remaining config fields from which Talos builds its KubernetesRootSecrets resource. */
  readonly kubernetes: string;
  /** The extra SANs of the API server, including the cluster endpoint. */
  readonly apiServerNames: string;
  /** The config fields that the kubelet is started with. */
  readonly kubelet: string;
  /** Image, arguments and subnets of etcd. */
  readonly etcd: string;
  /** The rules for encryption at rest. Undefined if Talos could not write them to a file. */
  readonly encryption: string | undefined;
}

/** The issuing CA on a node, and all the CAs that it accepts. */
export interface CaMaterial {
  readonly issuing: Certificate;
  readonly accepted: readonly Certificate[];
}

/**
 * The CAs in etcd's trust file, and the CA that signs its certificates. `signer` is undefined if the key does not
 * match.
 */
export interface EtcdMaterial {
  readonly bundle: readonly Certificate[];
  readonly signer: Fingerprint | undefined;
}

/** Reads the CAs of a parsed config, in the order in which this Talos version lists them. The result is cached. */
export function materialOf(view: MachineConfigView, minor: number): Material {
  const known = materials.get(view);
  if (known?.minor === minor) return known.material;
  const material = readMaterial(view, minor);
  materials.set(view, { minor, material });
  return material;
}

const materials = new WeakMap<MachineConfigView, { readonly minor: number; readonly material: Material }>();

function readMaterial(view: MachineConfigView, minor: number): Material {
  const { talos, kubernetes, aggregator, etcd } = view;
  const kubernetesAccepted = listed(kubernetes.issuing, kubernetes.accepted, minor);
  const isPlane = view.role === 'controlplane';
  const aggregatorMaterial =
    isPlane && aggregator !== undefined
      ? caOf(aggregator.issuing, [...aggregator.besideIssuing, ...aggregator.accepted])
      : undefined;
  return {
    talos: {
      issuing: isPlane ? talos.issuing : undefined,
      accepted: talos.issuing === undefined ? talos.accepted : [...talos.accepted, talos.issuing],
    },
    kubernetes:
      isPlane && kubernetes.issuing !== undefined
        ? { issuing: kubernetes.issuing, accepted: kubernetesAccepted }
        : undefined,
    aggregator: aggregatorMaterial,
    etcd: etcd === undefined ? undefined : { bundle: etcd.bundle, signer: signerOf(etcd) },
    kubelet: kubernetesAccepted,
    kubernetesKey: JSON.stringify([
      kubernetes.issuing?.fingerprint,
      prints(kubernetesAccepted),
      aggregatorMaterial?.issuing.fingerprint,
      prints(aggregatorMaterial?.accepted ?? []),
      view.serviceAccount,
      view.encryption,
      view.endpoint,
    ]),
    apiServerPort: view.apiServerPort,
  };
}

function caOf(issuing: Certificate | undefined, accepted: readonly Certificate[]): CaMaterial | undefined {
  return issuing === undefined ? undefined : { issuing, accepted: listed(issuing, accepted, 14) };
}

/** Orders CAs as Talos lists them: the issuing CA comes first since Talos 1.14, and last in older versions. */
function listed(issuing: Certificate | undefined, accepted: readonly Certificate[], minor: number): Certificate[] {
  if (issuing === undefined) return [...accepted];
  const others = accepted.filter((each) => each.fingerprint !== issuing.fingerprint);
  return minor >= 14 ? [issuing, ...others] : [...others, issuing];
}

function signerOf(etcd: NonNullable<MachineConfigView['etcd']>): Fingerprint | undefined {
  const [first] = etcd.bundle;
  return first !== undefined && first.publicKeyFingerprint === etcd.keyFingerprint ? first.fingerprint : undefined;
}

/** The fingerprints of certificates, in order. The result is cached for each array, which must not be modified. */
export function prints(certificates: readonly Certificate[]): readonly Fingerprint[] {
  const known = printed.get(certificates);
  if (known !== undefined) return known;
  const fingerprints = Object.freeze(certificates.map((certificate) => certificate.fingerprint));
  printed.set(certificates, fingerprints);
  return fingerprints;
}

const printed = new WeakMap<readonly Certificate[], readonly Fingerprint[]>();
