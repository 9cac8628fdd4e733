import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { HANDOFF_ANNOTATION, handoffToken } from '../../api/v1alpha1/index.ts';
import {
  type OperationResource,
  type OperationResourceStatus,
  TALOS_OPERATION,
} from '../../api/v1alpha1/resources/index.ts';
import type { KubeClient } from '../../pkg/kube/index.ts';
import type { Lab } from '../lab/lab.ts';
import { LabError } from '../lab/lab-error.ts';
import {
  clusterLease,
  collectionPath,
  type KubernetesStore,
  objectsOf,
  SECRET,
  type SecretObject,
} from '../store/kubernetes/index.ts';
import { parseOperation } from '../store/kubernetes/operations.ts';
import type { Narrator } from './narrator.ts';

/** How long the Lease of the killed controller lasts. */
const SHORT_LEASE_SECONDS = 2;

const LEASE = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', plural: 'leases' };

/** What the demo needs to act as the cluster's operator. */
export interface Operator {
  readonly lab: Lab;
  /** A client of the management API. */
  readonly client: KubeClient;
  readonly store: KubernetesStore;
  /** The name of the bundle Secret. */
  readonly secret: string;
  readonly narrator: Narrator;
  /** Where the new credentials and the export go. */
  readonly folder: string;
  readonly signal: AbortSignal;
  /** Runs `ichor cluster COMMAND` on the TalosCluster. */
  ichor(command: string, ...flags: string[]): Promise<void>;
  /** Gives the cluster's clients a new kubeconfig. */
  distribute(kubeconfig: string): void;
}

/**
 * Follows an operation until it completes. On the way, it kills the controller during the first reboot and completes
 * the hand-off. Errors: {@link LabError} if the operation is blocked.
 */
export async function followOperation(operator: Operator, created: OperationResource): Promise<void> {
  const { client, narrator, secret, signal } = operator;
  const { name, namespace, resourceVersion } = created.metadata;
  const secrets = objectsOf<SecretObject>(client, SECRET, namespace);
  const path = collectionPath(TALOS_OPERATION, namespace);
  let [isKilled, isHandedOff] = [false, false];
  for await (const { object } of client.watch<OperationResource>({
    path,
    resourceVersion,
    signal,
    doing: `watch ${name}`,
  })) {
    const { metadata, status } = object;
    if (status === undefined) continue;
    // The controller removes the rotation's records before its finalizer.
    const isOver = status.phase === 'Completed' && !metadata.finalizers?.length;
    // Pending and Done change several files one by one, so report each of those stages once it is over.
    if (isOver || !['Pending', 'Done'].includes(status.stage))
      narrator.observeFiles(Object.keys((await secrets.get(secret))?.data ?? {}));
    narrator.observe(parseOperation(object).status);
    if (isOver) return;
    // The controller retries a failed call by itself.
    if (status.phase === 'Paused' && status.reason !== 'CallFailed')
      throw new LabError('refused', `the operation is blocked (${status.reason})`, status.advice || status.message);
    if (!isKilled && status.caRotation.etcdRebooting !== undefined && status.caRotation.inFlight.length === 0) {
      isKilled = true;
      await killController(operator, status);
    }
    if (!isHandedOff && status.reason === 'AwaitingCredentials') {
      isHandedOff = true;
      await handOff(operator, name, status);
    }
  }
  throw new LabError('refused', `the watch of ${name} ended before the operation did`);
}

async function killController(
  { lab, client, store, narrator, signal }: Operator,
  status: OperationResourceStatus,
): Promise<void> {
  const pidOf = (): number | undefined => lab.status().controller?.pid;
  const killed = pidOf();
  if (killed === undefined) throw new LabError('refused', 'the controller exited by itself');
  process.kill(killed, 'SIGKILL');
  narrator.pointOut(`Killed the controller (SIGKILL) during the reboot of ${status.caRotation.etcdRebooting}`);
  const holder = await store.leaseHolder();
  await until(signal, () => ![killed, undefined].includes(pidOf()));
  // The holder is known to be dead, so a shorter Lease is safe.
  const { namespace, name } = clusterLease(store);
  await objectsOf(client, LEASE, namespace).patch(name, { spec: { leaseDurationSeconds: SHORT_LEASE_SECONDS } });
  narrator.pointOut(`Started it again. It waits for the old Lease, cut to ${SHORT_LEASE_SECONDS} s, to expire`);
  await until(signal, async () => ![holder, undefined].includes(await store.leaseHolder()));
  narrator.pointOut('The new controller holds the Lease, and resumes from the status');
}

async function handOff(operator: Operator, name: string, status: OperationResourceStatus): Promise<void> {
  const { client, store, folder, narrator } = operator;
  await operator.ichor('credentials');
  operator.distribute(await readFile(join(folder, 'kubeconfig.new'), 'utf8'));
  narrator.pointOut('The clients now use the kubeconfig from "ichor cluster credentials"');
  const annotations = { [HANDOFF_ANNOTATION]: handoffToken(status.caRotation) };
  await objectsOf(client, TALOS_OPERATION, store.namespace).patch(name, { metadata: { annotations } });
  narrator.pointOut('Completed the hand-off with an annotation on the operation');
}

/** Exports the new bundle, and returns the file's path once the TalosCluster no longer asks for an export. */
export async function exportBundle(operator: Operator): Promise<string> {
  const { store, folder, narrator, signal } = operator;
  const file = join(folder, 'export.yaml');
  const stale = async (): Promise<string | undefined> =>
    (await store.readCluster()).status?.conditions.find(({ type }) => type === 'BundleBackupStale')?.status;
  await until(signal, async () => (await stale()) === 'True');
  narrator.pointOut('BundleBackupStale is True: only the controller has the new keys');
  await operator.ichor('bundle-export', '--to', file);
  await until(signal, async () => (await stale()) === 'False');
  narrator.pointOut('BundleBackupStale is False after "ichor cluster bundle-export"');
  return file;
}

async function until(signal: AbortSignal, holds: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await holds())) await sleep(200, undefined, { signal });
}
