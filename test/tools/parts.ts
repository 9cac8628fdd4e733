import { ETCD_RESTART } from './talos-etcd-restart.ts';
import { ML_DSA } from './talos-ml-dsa.ts';
import type { TalosVariant } from './talos-source.ts';

/** A Go program that tests use, and how it is built. */
export interface Part {
  /** The program's name. */
  readonly name: string;
  /** The folder, relative to the repository, whose go.mod pins it. */
  readonly module: string;
  /** The Go package to build, as seen from that folder. */
  readonly package: string;
  /** Linker flags on top of `-s -w`; `{version}` is the pinned version of `versionOf`. */
  readonly ldflags?: string;
  /** The module whose pinned version goes into `ldflags`. */
  readonly versionOf?: string;
  /** Build tags. */
  readonly tags?: string;
  /** Whether the program is built from the edited copy of the Talos source (`talos-source.ts`). */
  readonly fromTalosSource?: boolean;
  /** Further changes to that copy. */
  readonly variant?: TalosVariant;
  /** Whether the program comes from conda-forge's Kubernetes package. `ICHOR_KUBERNETES=source` overrides this. */
  readonly packaged?: boolean;
  /** Runs on Linux only, as a part of the cluster in `test/talos`. */
  readonly linuxOnly?: boolean;
}

const TALOS = 'github.com/siderolabs/talos';
const CONTAINERD = 'github.com/containerd/containerd/v2';

/**
 * The build tags for all programs of the Talos module. They share one set, because Go recompiles a package for each set
 * of tags that changes it or one of its imports.
 */
const TALOS_TAGS = 'tcell_minimal,grpcnotrace,no_btrfs,no_devmapper,no_zfs';

/** A program of the Talos module, which also pins etcd, containerd and CNI at the versions that Talos requires. */
function withTalos(name: string, path: string, options: Partial<Part> = {}): Part {
  return { name, module: 'test/tools/talos', package: path, tags: TALOS_TAGS, fromTalosSource: true, ...options };
}

function kubernetes(name: string, options: { linuxOnly?: boolean } = {}): Part {
  // Without the version ldflags, the program reports v0.0.0, and clients refuse to talk to it.
  const version = 'k8s.io/component-base/version';
  return {
    name,
    module: 'test/tools/kubernetes',
    package: `k8s.io/kubernetes/cmd/${name}`,
    ldflags: `-X ${version}.gitVersion={version} -X ${version}.gitMajor=1 -X ${version}.gitMinor={minor} -X ${version}.gitTreeState=clean`,
    versionOf: 'k8s.io/kubernetes',
    packaged: true,
    ...options,
  };
}

function etcd(name: string, path: string): Part {
  return withTalos(name, `go.etcd.io/etcd/${path}/v3`);
}

function helper(name: string): Part {
  return { name: `rig-${name}`, module: 'test/talos/helpers', package: `./${name}`, linuxOnly: true };
}

function workload(name: string): Part {
  return { name: `workload-${name}`, module: 'test/talos/workloads', package: `./${name}`, linuxOnly: true };
}

function cni(name: string, path: string): Part {
  return withTalos(name, `github.com/containernetworking/plugins/plugins/${path}`, { linuxOnly: true });
}

const MACHINED = withTalos('machined', `${TALOS}/internal/app/machined`, {
  // Talos sets the socket directory at link time too: its root is read-only.
  ldflags: '-X golang.zx2c4.com/wireguard/ipc.socketDirectory=/system/wireguard-sock',
  linuxOnly: true,
});

/** The programs that `npm run tools` prepares. */
export const PARTS: readonly Part[] = [
  withTalos('talosctl', `${TALOS}/cmd/talosctl`),
  etcd('etcd', 'server'),
  etcd('etcdctl', 'etcdctl'),
  etcd('etcdutl', 'etcdutl'),
  withTalos('configjudge', './configjudge'),
  { name: 'pkijudge', module: 'test/tools/pkijudge', package: '.' },
  kubernetes('kube-apiserver'),
  kubernetes('kube-controller-manager'),
  kubernetes('kubectl'),
  kubernetes('kube-scheduler'),
  kubernetes('kubelet', { linuxOnly: true }),
  MACHINED,
  withTalos('discovery-service', 'github.com/siderolabs/discovery-service/cmd/discovery-service', { linuxOnly: true }),
  withTalos('containerd', `${CONTAINERD}/cmd/containerd`, {
    ldflags: `-X ${CONTAINERD}/version.Version={number}`,
    versionOf: CONTAINERD,
    linuxOnly: true,
  }),
  withTalos('containerd-shim-runc-v2', `${CONTAINERD}/cmd/containerd-shim-runc-v2`, { linuxOnly: true }),
  cni('bridge', 'main/bridge'),
  cni('loopback', 'main/loopback'),
  cni('host-local', 'ipam/host-local'),
  helper('registry'),
  helper('lb'),
  helper('pivot'),
  helper('runc'),
  helper('pause'),
  workload('web'),
  workload('client'),
  workload('aggregated'),
  workload('csi'),
  { ...kubernetes('kube-proxy', { linuxOnly: true }), module: 'test/tools/kube-proxy' },
];

/** Programs that only some nightly suites need. */
const NIGHTLY_PARTS: readonly Part[] = [
  { name: 'coredns', module: 'test/tools/coredns', package: '.', linuxOnly: true },
  {
    name: 'metrics-server',
    module: 'test/tools/metrics-server',
    package: 'sigs.k8s.io/metrics-server/cmd/metrics-server',
    linuxOnly: true,
  },
  withTalos('talos-init', `${TALOS}/internal/app/init`, { linuxOnly: true }),
  { ...MACHINED, name: 'machined-1.13', module: 'test/tools/talos-1.13' },
  { ...MACHINED, name: 'machined-etcd-restart', variant: ETCD_RESTART },
  { ...MACHINED, name: 'machined-ml-dsa', variant: ML_DSA },
  withTalos('talosctl-ml-dsa', `${TALOS}/cmd/talosctl`, { variant: ML_DSA }),
  { name: 'etcd-3.6', module: 'test/tools/etcd-3.6', package: 'go.etcd.io/etcd/server/v3' },
];

/** Returns the build definition of the named program. Throws for an unknown name, which is a mistake in the test. */
export function partNamed(name: string): Part {
  const part = [...PARTS, ...NIGHTLY_PARTS].find((candidate) => candidate.name === name);
  if (part === undefined)
    throw new Error(`no part is called ${name}; there are: ${PARTS.map((p) => p.name).join(', ')}`);
  return part;
}
