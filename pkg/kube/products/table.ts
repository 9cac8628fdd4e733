import { type Advice, KEPT_BY_FLUX, type Product, type Signs, type Traits } from './product.ts';

function mounts({ hostPaths }: Signs, pattern: RegExp): boolean {
  return hostPaths.some((path) => pattern.test(path));
}

function runs({ programs }: Signs, pattern: RegExp): boolean {
  return programs.some((each) => pattern.test(each));
}

function labelled(key: string, ...values: readonly string[]): Product['matches'] {
  return ({ labels }) => values.includes(labels[key] ?? '');
}

/** Kong's chart takes the name of its alias, such as `gateway` in the chart `ingress`. Other products have that name too. */
function isRenamedKong(signs: Signs): boolean {
  const isOfChart =
    labelled('app.kubernetes.io/name', 'gateway')(signs) || labelled('app.kubernetes.io/component', 'app')(signs);
  return isOfChart && runs(signs, /(^|\/)kong(-gateway)?([:@]|$)/);
}

/** CloudNativePG and EDB's edition of it differ in their API group and their kubectl plugin. */
function postgres(apiGroup: string, plugin: string): Product {
  return {
    matches: ({ group, kind }) => group === apiGroup && kind === 'Other',
    traits: {
      hasOnlyScratch: true,
      needsStandby:
        'For CloudNativePG, add an instance on another node, or set spec.enablePDB: false in the Cluster and accept the downtime.',
    },
    advice: { command: (namespace, name) => `kubectl ${plugin} restart ${name} -n ${namespace}` },
  };
}

function reloadWith(program: string): Advice {
  return {
    when: ({ isOnDelete }) => isOnDelete,
    keepsPods: true,
    command: () => `${program} write sys/plugins/reload/backend mounts=auth/kubernetes`,
    note: 'for each Kubernetes auth mount, after waiting 90 s; update any stored kubernetes_ca_cert or token_reviewer_jwt instead; Ichor cannot see a reload',
  };
}

/**
 * What Ichor knows about third-party products. A workload has the traits of every row that matches, and the advice of
 * the first. The names of rows with advice are stored in an operation's status, so they must not change.
 */
export const PRODUCTS = {
  prometheus: {
    // Its operator keeps the restart annotation.
    matches: ({ group, isOnDelete }) => group === 'monitoring.coreos.com' && !isOnDelete,
    traits: { acceptsRollout: true },
  },
  'scratch-only': {
    // These fill their emptyDirs again after each start, from git, a registry or their own image.
    matches: (signs) =>
      labelled('app.kubernetes.io/name', 'argocd-repo-server', 'kong')(signs) ||
      isRenamedKong(signs) ||
      labelled('app', 'source-controller', 'image-reflector-controller', 'source-watcher')(signs) ||
      labelled('app', 'longhorn-ui', 'onepassword-connect')(signs) ||
      signs.labels.app?.startsWith('rook-ceph-') === true,
    traits: { hasOnlyScratch: true },
  },
  flannel: { matches: ({ name }) => name.includes('flannel'), traits: { hasOfflinePlugin: true } },
  cilium: { matches: ({ name }) => name.includes('cilium'), traits: { hasOfflinePlugin: true } },
  'longhorn-manager': {
    matches: labelled('app', 'longhorn-manager'),
    traits: { reportsStorage: true, rollsAllAtOnce: true },
    advice: {
      note: 'delete its pods one at a time, each when the last is ready, every Longhorn volume is healthy and no backup runs',
    },
  },
  'csi-controller': {
    matches: (signs) =>
      signs.kind === 'Deployment' && runs(signs, /csi-(provisioner|attacher)/) && !runs(signs, /registrar/),
    traits: { acceptsRollout: true },
  },
  'csi-plugin': {
    // Backup agents and device drivers mount the kubelet's plugin directories too, but serve no volumes.
    matches: (signs) =>
      signs.kind === 'DaemonSet' &&
      (runs(signs, /registrar|csi/) || mounts(signs, /csi/)) &&
      mounts(signs, /\/kubelet\/(csi-)?plugins(_registry)?(\/|$)/),
    advice: {
      isStorage: true,
      note: 'mounts can die with a CSI plugin, so take one node at a time: drain it, delete the plugin pod there, and uncordon it',
    },
  },
  'rook-ceph-operator': { matches: labelled('app', 'rook-ceph-operator'), traits: { reportsStorage: true } },
  'ceph-store': {
    matches: labelled('app', 'rook-ceph-osd', 'rook-ceph-mon'),
    traits: { servesVolumes: true, isOnDataPath: true, reportedBy: 'rook-ceph-operator' },
  },
  'ceph-gateway': {
    matches: labelled('app', 'rook-ceph-mds', 'rook-ceph-rgw', 'rook-ceph-nfs'),
    traits: { isOnDataPath: true },
  },
  rook: {
    matches: (signs) =>
      signs.group === 'ceph.rook.io' ||
      /^rook-ceph-(osd|mon|mgr|mds)$/.test(signs.labels.app ?? '') ||
      mounts(signs, /^\/var\/lib\/rook/),
    advice: {
      isStorage: true,
      // No command: a pasted list of them would stop every OSD at once.
      note: 'restart one Ceph daemon at a time, and only while ceph status shows HEALTH_OK and all placement groups active+clean',
    },
  },
  'longhorn-instance-manager': {
    matches: labelled('longhorn.io/component', 'instance-manager'),
    traits: {
      servesVolumes: true,
      isOnDataPath: true,
      reportedBy: 'longhorn-manager',
      guardsVolumesOf: 'driver.longhorn.io',
      releasesLastCopy:
        "Add a replica of each volume on another node. Or set Longhorn's node-drain-policy to allow-if-replica-is-stopped, which a strict-local volume needs; the volume is then unavailable until the node is back.",
    },
  },
  'longhorn-engine': { matches: labelled('longhorn.io/component', 'engine-image'), traits: { isOnDataPath: true } },
  longhorn: {
    matches: (signs) => signs.group === 'longhorn.io' || mounts(signs, /^\/var\/lib\/longhorn/),
    advice: {
      isStorage: true,
      note: 'Longhorn volumes depend on it, so take one node at a time: drain, reboot and uncordon it, and wait until every volume is healthy',
    },
  },
  piraeus: { matches: labelled('app.kubernetes.io/component', 'linstor-satellite'), traits: { servesVolumes: true } },
  mayastor: { matches: labelled('app', 'io-engine'), traits: { servesVolumes: true } },
  storage: {
    matches: (signs) => mounts(signs, /^\/dev\/?$|^\/dev\/(fuse|disk|mapper|zfs|drbd|nvme|loop|(s|v|xv)d[a-z])/),
    advice: {
      isStorage: true,
      note: "it uses the node's disks, so restart one pod at a time, as its documentation says, while its storage is healthy",
    },
  },
  cloudnativepg: postgres('postgresql.cnpg.io', 'cnpg'),
  'edb-postgres': postgres('postgresql.k8s.enterprisedb.io', 'cnp'),
  'zalando-postgres': { matches: ({ labels }) => 'spilo-role' in labels, traits: { hasOperatedBudget: true } },
  strimzi: {
    matches: ({ group }) => group === 'core.strimzi.io',
    advice: {
      command: (namespace, name) =>
        `kubectl -n ${namespace} annotate strimzipodset ${name} strimzi.io/manual-rolling-update=true`,
    },
  },
  'argo-rollouts': {
    matches: ({ labels, kind }) => kind === 'ReplicaSet' && 'rollouts-pod-template-hash' in labels,
    advice: {
      command: (namespace, name) => `kubectl argo rollouts restart ${name.replace(/-[^-]+$/, '')} -n ${namespace}`,
    },
  },
  dragonfly: {
    matches: ({ group }) => group === 'dragonflydb.io',
    advice: {
      command: (namespace, name) =>
        `kubectl -n ${namespace} patch dragonfly ${name} ${KEPT_BY_FLUX} --type merge -p "spec: {annotations: {restarted-at: '$(date +%s)'}}"`,
      note: 'a single replica without snapshots loses its data',
    },
  },
  'vault-ha': {
    // Vault's service registration, which sets this label, has an API client of its own that no reload reaches.
    matches: ({ labels }) => 'vault-active' in labels || 'openbao-active' in labels,
    traits: { startsSealed: true },
    advice: {
      when: ({ isOnDelete }) => isOnDelete,
      note: 'delete its pods one at a time, standbys first and the active one last, and unseal each new pod before the next; update kubernetes_ca_cert and token_reviewer_jwt if an auth mount stores them',
    },
  },
  vault: {
    matches: labelled('app.kubernetes.io/name', 'vault'),
    traits: { startsSealed: true },
    advice: reloadWith('vault'),
  },
  openbao: {
    matches: labelled('app.kubernetes.io/name', 'openbao'),
    traits: { startsSealed: true },
    advice: reloadWith('bao'),
  },
} as const satisfies Record<string, Product>;

const NO_SIGNS: Signs = { kind: '', name: '', group: '', labels: {}, hostPaths: [], programs: [], isOnDelete: false };

/** The traits of a workload with these signs. */
export function productTraits(signs: Partial<Signs>): Traits {
  const all = { ...NO_SIGNS, ...signs };
  const rows = Object.values<Product>(PRODUCTS).filter(({ matches }) => matches(all));
  return Object.assign({}, ...rows.map(({ traits }) => traits));
}
