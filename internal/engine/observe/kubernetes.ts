import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import {
  type KubeClient,
  listPods,
  listRootCas,
  type PodObject,
  planDrain,
  podsOnNode,
  readAggregatorAuth,
  readLease,
  readTalosAccess,
} from '../../../pkg/kube/index.ts';
import type { Certificate } from '../../../pkg/pki/index.ts';
import { trustedSinceByNamespace } from '../../rotation/ca/stages/old-root-ca-withdrawn.ts';
import { bundleInUse, rootCaFinalAt } from '../../rotation/ca/stages/root-ca-bundle.ts';
import type {
  AuthenticationReading,
  KubernetesObservation,
  Needs,
  Reading,
  TalosAccessReading,
  TargetMaterial,
} from '../../rotation/observation.ts';
import type { MachineRef, Session } from '../session.ts';
import { readingOf } from '../unknown.ts';
import { surveyOf } from '../workloads/survey.ts';
import { signedBy } from './machine.ts';
import { readRootCaBundle } from './root-ca.ts';
import { readServingRequests } from './serving-certificate.ts';
import { readStaleWorkloads, type WorkloadMemory } from './workloads.ts';

/** The input for reading the cluster-wide Kubernetes state. */
export interface KubernetesInput {
  readonly session: Session;
  /** Control planes to ask, those that are ready first. */
  readonly ask: readonly MachineRef[];
  /** Names of the machines. */
  readonly machines: readonly string[];
  readonly needs: Needs;
  readonly operation: TalosOperation;
  /** How far the wall clock is ahead of `now`, in milliseconds; 0 if it is behind. */
  readonly aheadMs: number;
  /** The current time on the operation's clock, which ignores jumps of the wall clock. */
  readonly now: number;
  readonly workloads?: WorkloadMemory;
  /** The nodes on which the pods' files may be read. */
  readonly withFiles?: readonly MachineRef[] | undefined;
  /** Whether a kubelet lacks its serving certificate. */
  readonly awaitsServingCertificate?: boolean;
  /** The old and the new Kubernetes CA. */
  readonly rootCa: TargetMaterial | undefined;
  /** The old and the new Talos CA. */
  readonly talosCas: readonly Certificate[];
  /** During a wait, the previous reading. */
  readonly earlier?: KubernetesObservation | undefined;
}

/**
 * Reads the cluster-wide Kubernetes state that the engine needs for its next step, from any API server that answers.
 */
export async function observeKubernetes(input: KubernetesInput): Promise<KubernetesObservation> {
  const { needs, rootCa } = input;
  const read = <T>(wanted: boolean, work: (client: KubeClient) => Promise<T>) =>
    wanted ? viaAny(input, work) : undefined;
  // The control plane pods are the largest reply, so only a wait for them reads them again.
  const awaitsPods = input.operation.status.reason === 'ControlPlanePodNotReady';
  const earlierPods = awaitsPods ? undefined : input.earlier?.unreadyControlPlanePods;
  const [
    authentication,
    roots,
    pods,
    talosAccess,
    draining,
    unreadyControlPlanePods,
    controllerManager,
    servingRequests,
  ] = await Promise.all([
    read(needs.authentication, readAuthentication),
    read(needs.rootCa && rootCa !== undefined, (client) => readRootCas(client, rootCa)),
    observePods(input),
    read(needs.talosAccess, (client) => readAccess(client, input)),
    read(needs.draining !== undefined, (client) => readDraining(client, needs.draining ?? '', input)),
    earlierPods ?? read(needs.controlPlanePods, (client) => readUnready(client, input.machines)),
    read(needs.controllerManager, (client) => readControllerManager(client, input.machines)),
    read(input.awaitsServingCertificate === true, readServingRequests),
  ]);
  return {
    ...(authentication === undefined ? {} : { authentication }),
    ...(roots === undefined ? {} : { rootCa: roots }),
    ...pods,
    ...(servingRequests === undefined ? {} : { servingRequests }),
    ...(talosAccess === undefined ? {} : { talosAccess }),
    ...(draining === undefined ? {} : { draining }),
    ...(unreadyControlPlanePods === undefined ? {} : { unreadyControlPlanePods }),
    ...(controllerManager === undefined ? {} : { controllerManager }),
  };
}

/** Returns the first answer from any control plane, or fails with the last error if none answers. */
export async function viaAny<T>(
  input: Pick<KubernetesInput, 'session' | 'ask'>,
  work: (client: KubeClient) => Promise<T>,
): Promise<Reading<T>> {
  return readingOf(() => input.session.anyKube(input.ask, work));
}

/**
 * Finds which CA signed the certificates that in-cluster programs use for the Talos API. Their private keys are not
 * used.
 */
async function readAccess(
  client: KubeClient,
  { operation, talosCas: authorities }: KubernetesInput,
): Promise<TalosAccessReading[]> {
  // List pods only while the rotation is blocked on these certificates. Their names are used only in its message.
  const withoutPods = operation.status.reason !== 'RenewingTalosAccess' || operation.status.phase !== 'Paused';
  return (await readTalosAccess(client, { withoutPods })).map(({ namespace, name, pods, certificate }) => {
    const issuer = authorities.find((each) => certificate !== undefined && signedBy(certificate, each));
    return { name: `${namespace}/${name}`, pods, ...(issuer === undefined ? {} : { issuer: issuer.fingerprint }) };
  });
}

/**
 * Finds the node that runs the leading kube-controller-manager. The Lease holder is a hostname followed by a UUID. A
 * Node's name may be longer than its hostname.
 */
async function readControllerManager(client: KubeClient, machines: readonly string[]): Promise<string | undefined> {
  const lease = await readLease(client, { namespace: 'kube-system', name: 'kube-controller-manager' });
  const host = lease?.holder.replace(/_[^_]*$/, '') ?? '';
  return machines.find((name) => name === host || name.startsWith(`${host}.`));
}

async function readAuthentication(client: KubeClient): Promise<AuthenticationReading> {
  const found = await readAggregatorAuth(client);
  if (found === undefined) return { present: false };
  return { present: true, uid: found.uid, requestheader: found.requestHeaderCas, client: found.clientCas };
}

async function readRootCas(client: KubeClient, material: TargetMaterial | undefined) {
  const all = (await listRootCas(client)).filter((each) => !each.leaving);
  const stale = all.filter(({ fingerprints }) => !fingerprints.some((each) => each === material?.new.fingerprint));
  return { total: all.length, stale: stale.map((each) => each.namespace) };
}

/** Reads the state of the root CA bundle, and then the workloads whose pods may lack the new CA. */
async function observePods(input: KubernetesInput): Promise<Pick<KubernetesObservation, 'rootCaBundle' | 'stalePods'>> {
  const { needs, operation, rootCa, now, aheadMs, workloads = {} } = input;
  const rootCaBundle = needs.rootCaBundle
    ? await viaAny(input, (client) => readRootCaBundle(client, rootCa && { operation, material: rootCa }))
    : undefined;
  const kubernetes = rootCaBundle === undefined ? {} : { rootCaBundle };
  if (!needs.stalePods || rootCaBundle?.known === false) return kubernetes;
  const { stage } = operation.status;
  const bundle = bundleInUse({ operation, kubernetes });
  const published = rootCaFinalAt(operation);
  // Skip the search for pods that lack the new CA until newly created pods get that CA.
  if (stage === 'Accepting' ? bundle?.missing.length !== 0 : stage === 'Issuing' && published === undefined)
    return kubernetes;
  const bundledAt = trustedSinceByNamespace({ operation, kubernetes });
  if (bundledAt === undefined) return kubernetes;
  const publishedAt = published === undefined ? Number.POSITIVE_INFINITY : Date.parse(published);
  const query = { operation, now, aheadMs, publishedAt, bundledAt };
  return {
    ...kubernetes,
    stalePods: await viaAny(input, (client) =>
      readStaleWorkloads(
        client,
        { ...query, planes: input.ask, machines: input.withFiles },
        workloads,
        input.session.restarts,
        surveyOf(input.session),
      ),
    ),
  };
}

/**
 * When the drain began, to compare with pod creation times. If this host's clock has jumped, the result can move later,
 * but never earlier.
 */
export function drainSince({ status }: TalosOperation, aheadMs: number): number | undefined {
  const { drainStartedAt, drainCutoff } = status.caRotation;
  if (drainStartedAt === undefined || drainCutoff === undefined) return undefined;
  return Math.max(Date.parse(drainCutoff), Date.parse(drainStartedAt) + Math.max(0, aheadMs));
}

async function readDraining(client: KubeClient, node: string, { session, operation, aheadMs }: KubernetesInput) {
  const pods = await podsOnNode(client, node);
  const created = new Map(pods.map(({ metadata }) => [metadata.uid, Date.parse(metadata.creationTimestamp ?? '')]));
  const { evict } = planDrain(pods, { since: drainSince(operation, aheadMs) });
  return evict.map((pod) => {
    const name = `${pod.namespace}/${pod.name}`;
    const heldBy = session.drainHeld.get(name);
    const createdAt = created.get(pod.uid);
    return { pod: name, ...(createdAt ? { createdAt } : {}), ...(heldBy === undefined ? {} : { heldBy }) };
  });
}

/**
 * The names of the control plane pods on `machines` that are not Ready. Other Nodes are ignored, because the mirror
 * pods of a retired or leftover Node never become Ready.
 */
async function readUnready(client: KubeClient, machines: readonly string[]): Promise<string[]> {
  // Select by label: DaemonSets alone can have thousands of pods in kube-system, and every observation reads this list.
  const labelSelector = `k8s-app in (${[...CONTROL_PLANE_APPS].join(',')})`;
  const pods = await listPods(client, { namespace: 'kube-system', labelSelector });
  return pods
    .filter(isControlPlanePod)
    .filter((pod) => !isReady(pod) && machines.includes(pod.spec.nodeName ?? ''))
    .map((pod) => pod.metadata.name)
    .sort();
}

const CONTROL_PLANE_APPS: ReadonlySet<string> = new Set([
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
]);

function isControlPlanePod(pod: PodObject): boolean {
  return CONTROL_PLANE_APPS.has(pod.metadata.labels?.['k8s-app'] ?? '');
}

function isReady(pod: PodObject): boolean {
  return pod.status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true;
}
