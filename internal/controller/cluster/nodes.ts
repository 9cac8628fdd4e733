import type { BundleDocument } from '../../../pkg/bundle/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import { isKubeError } from '../../../pkg/kube/index.ts';
import { type EncryptionLayout, readLayout } from '../../../pkg/machineconfig/index.ts';
import { type ClusterView, createClusterView } from '../../operations/cluster-view.ts';
import { inspectDrift } from '../../operations/recovery/inspect.ts';
import { assessCluster } from '../../operations/status/read-assessment.ts';
import { unhealthyPlanes } from '../../operations/status/unhealthy-planes.ts';
import { departedEndpointWarnings } from '../../operations/stored-endpoints.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { bundleDocuments } from '../../store/bundle-documents.ts';
import type { ClusterStore } from '../../store/index.ts';
import { isRecordFile } from '../../store/key-files.ts';
import { bundleDigest, documentIn, type KubernetesStore, keysIn } from '../../store/kubernetes/index.ts';
import { isUnfinished, readExport } from '../../store/read-export.ts';
import type { ControllerContext } from '../context.ts';
import type { ClusterKeys } from './keys.ts';
import { driftVerdict, type Nodes } from './status.ts';

/** Reads every node and assesses the cluster. */
export async function readNodes(
  { connections, clock, logPace }: ControllerContext,
  store: ClusterStore,
): Promise<Nodes> {
  using view = createClusterView({ store, connections, clock });
  try {
    const ports = { store, connections, clock, logPace };
    const { observation, assessment, secrets, exposure, stored, compared } = await assessCluster(ports, view);
    // An operation that is held up before its first stage leaves the nodes as they are, so their reboots stay due.
    const isHeld = stored.underWay?.status.stage === 'Pending' && stored.underWay.status.phase === 'Paused';
    const { rebootRequired } = isHeld ? await inspectDrift(ports, view) : compared;
    const planes = observation.machines.filter(({ role }) => role === 'controlplane');
    const layouts = await Promise.all(planes.map((plane) => layoutOf(view, plane)));
    const [endpointWarning] = stored.underWay ? [] : await departedEndpointWarnings(store, view);
    const unhealthy = unhealthyPlanes(compared);
    return { ...observation, assessment, secrets, exposure, rebootRequired, unhealthy, layouts, endpointWarning };
  } catch (error) {
    if (isKubeError(error)) throw error;
    // For example, no client certificate can be issued from an expired CA.
    return { machines: [], machinesIncomplete: messageOf(error) };
  }
}

async function layoutOf({ session }: ClusterView, plane: MachineObservation): Promise<EncryptionLayout | undefined> {
  if (!plane.talos.known) return undefined;
  return session
    .talos(plane, async (client) => readLayout((await client.configuration('active')).config.expose(), plane.name))
    .catch(() => undefined);
}

/**
 * Chooses between two differing copies of the bundle, in the bundle Secret and the recovery Secret. If all nodes match
 * the unused copy instead of the one in use, switches to it and returns a sentence for an Event.
 */
export async function followNodes(
  context: ControllerContext,
  store: KubernetesStore,
  keys: ClusterKeys,
  nodes: Nodes,
): Promise<string | undefined> {
  const { copies, bundle: inUse } = keys;
  const { standing, name } = copies;
  if (standing === 'current') return followInitial(context, store, keys, nodes);
  const drifted = driftVerdict(nodes).status;
  if (standing === 'unusable' || drifted === 'False') return undefined;
  const other = standing === 'reverted' ? 'secret' : 'recovery';
  const document = await documentIn(keysIn(copies[other]));
  if (document === undefined) return undefined;
  const { bundle } = document;
  // Do not switch bundles because of unreachable nodes, unless the two Talos CAs differ, which could be the cause.
  if (drifted === 'Unknown' && bundle.talos.certificate.fingerprint === inUse.talos.certificate.fingerprint)
    return undefined;
  if (!(await isOnNodes(context, store, document))) return undefined;
  const movedTo = await store.preferCopy(other, copies);
  return movedTo === undefined
    ? `the nodes use the keys in the Secret ${store.name}.recovery, and not those in ${name}`
    : `the nodes use the keys in the Secret ${name}. The earlier recovery copy is now the Secret ${movedTo}`;
}

/** Replaces an outdated bundle with the initial bundle if all nodes match that, as when git has caught up. */
async function followInitial(
  context: ControllerContext,
  store: KubernetesStore,
  { copies, bundle, initial }: ClusterKeys,
  { assessment }: Nodes,
): Promise<string | undefined> {
  const isOutdated = assessment?.findings.some(({ kind }) => kind === 'StoreOutdated');
  if (!isOutdated || initial === undefined || bundleDigest(initial.bundle) === bundleDigest(bundle)) return undefined;
  // Never return to a bundle that a rotation replaced: the nodes may have been reverted to leaked secrets.
  if (copies.replaced.includes(bundleDigest(initial.bundle))) return undefined;
  if (Object.keys(copies.keys).some(isRecordFile) || isUnfinished(await readExport(initial))) return undefined;
  if (!(await isOnNodes(context, store, initial))) return undefined;
  const movedTo = await store.preferCopy(initial, copies);
  return `the nodes use the keys in ${initial.path}. The outdated bundle is now the Secret ${movedTo}`;
}

async function isOnNodes(
  context: ControllerContext,
  store: KubernetesStore,
  document: BundleDocument,
): Promise<boolean> {
  const { bundle } = document;
  // Compare the nodes with the other copy's files too: an export may include the encryption config patch that they use.
  const documents = bundleDocuments(store.stored, { read: async () => document, detach: async () => undefined });
  const withOther: ClusterStore = {
    ...store,
    readState: async () => ({ bundle, previous: undefined, record: undefined }),
    readDocument: async (file) => (isRecordFile(file) ? undefined : documents.readDocument(file)),
  };
  return driftVerdict(await readNodes(context, withOther)).status === 'False';
}
