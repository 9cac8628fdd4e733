import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type MachineConfigView, readMachineConfig } from '../../../pkg/machineconfig/index.ts';
import type { Ports } from '../../engine/index.ts';
import { createRepairer, type Repairer } from '../../engine/repair/repairer.ts';
import { isKnown } from '../../rotation/context.ts';
import { describeRevoked, needingReboot } from '../../rotation/repair/drift.ts';
import type { RepairInput } from '../../rotation/repair/model.ts';
import { type ClusterStore, ENCRYPTION_PATCH_DOCUMENT, KEY_RECORD_DOCUMENT } from '../../store/index.ts';
import type { ClusterIdentity } from '../cluster-view.ts';
import { draftOperation, operationUnderWay } from '../operations.ts';
import { driftOf } from '../status/drift.ts';
import { LOOK_AT_ALL } from '../status/status.ts';

/** What inspecting and repairing drift needs. */
export interface ConfigPorts extends Ports {
  readonly store: ClusterStore;
}

/** How the nodes differ from the bundle, outside a rotation. */
export interface DriftReport {
  readonly input: RepairInput;
  readonly identity: ClusterIdentity | undefined;
  /** One line per difference in the CAs. */
  readonly drift: readonly string[];
  /** One line per control plane with another service account or encryption key. */
  readonly keyDrift: readonly string[];
  readonly rebootRequired: readonly string[];
  /** Nodes that could only be read with a retired Talos CA. */
  readonly onRetiredCa: readonly string[];
}

/** The unstored operation that a repair runs as. Its UID is fixed, so that a second run recognises the cordons. */
export function repairOperation(now: number): TalosOperation {
  const draft = draftOperation(LOOK_AT_ALL, now);
  return { ...draft, metadata: { ...draft.metadata, name: 'config-apply', uid: 'config-apply' } };
}

/** Whether a rotation is unfinished, even one whose operation was removed. Its nodes differ from the bundle on purpose. */
export async function isRotating(store: ClusterStore): Promise<boolean> {
  const unfinished =
    (await operationUnderWay(store)) ??
    (await store.readState()).record ??
    (await store.readDocument(KEY_RECORD_DOCUMENT));
  return unfinished !== undefined;
}

/** Compares every node with the bundle. Nodes that refuse its Talos CA are read with the archived ones. Only reads. */
export async function inspectDrift(ports: ConfigPorts): Promise<DriftReport> {
  const report = await inspectWith(ports, []);
  const isUntrusted = report.input.observation.machines.some(({ talos }) => !talos.known && talos.why === 'untrusted');
  const retired = isUntrusted ? await ports.store.readArchive() : [];
  return retired.length === 0 ? report : inspectWith(ports, retired);
}

async function inspectWith(ports: ConfigPorts, retired: readonly SecretsBundle[]): Promise<DriftReport> {
  using repairer = createRepairer({ ports, operation: repairOperation(ports.clock.now()), retired });
  const { input } = await repairer.observe();
  const configs = await controlPlaneConfigs(repairer, input);
  const revoked = describeRevoked(input);
  const subjects = new Set(revoked.map((line) => line.split(': ')[0]));
  const view = configs[0]?.view;
  const distrusting = input.observation.machines
    .filter(isKnown)
    .filter(({ talos }) => talos.value.pki.apidIssuer !== input.current.talos);
  return {
    input,
    identity: view && { name: view.clusterName ?? 'cluster', endpoint: view.endpoint },
    drift: [...revoked, ...driftOf(input.observation).filter((line) => !subjects.has(line.split(': ')[0]))],
    keyDrift: await keyDriftOf(ports.store, configs),
    rebootRequired: needingReboot(input).map(({ name }) => name),
    onRetiredCa: retired.length === 0 ? [] : distrusting.map(({ name }) => name),
  };
}

interface NodeConfig {
  readonly name: string;
  readonly text: string;
  readonly view: MachineConfigView;
}

function controlPlaneConfigs({ session }: Repairer, { observation }: RepairInput): Promise<NodeConfig[]> {
  const planes = observation.machines.filter(isKnown).filter(({ talos }) => talos.value.apiServerPort !== undefined);
  return Promise.all(
    planes.map(async (machine) => {
      const text = (await session.talos(machine, (client) => client.configuration('active'))).config.expose();
      return { name: machine.name, text, view: readMachineConfig(text, `the config of ${machine.name}`) };
    }),
  );
}

async function keyDriftOf(store: ClusterStore, configs: readonly NodeConfig[]): Promise<string[]> {
  const { bundle } = await store.readState();
  const inBundle = (bundle.secretboxEncryptionSecret ?? bundle.aescbcEncryptionSecret)?.expose() ?? '';
  // Where the bundle cannot describe the cluster's encryption, the patch holds the key in use.
  const patch = await store.readDocument(ENCRYPTION_PATCH_DOCUMENT);
  const key = patch === undefined ? inBundle : (/\bsecret: "?([\w+/=]+)/.exec(patch)?.[1] ?? '');
  return configs.flatMap(({ name, text, view }) => [
    ...(view.serviceAccount?.issuer === bundle.serviceAccount.fingerprint
      ? []
      : [`${name}, service-account: does not sign with the bundle's key`]),
    ...(text.includes(key) ? [] : [`${name}, etcd-encryption: does not have the current key`]),
  ]);
}
