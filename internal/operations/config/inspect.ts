import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { readMachineConfig } from '../../../pkg/machineconfig/index.ts';
import type { Ports } from '../../engine/index.ts';
import { createRepairer, type Repairer } from '../../engine/repair/repairer.ts';
import { isKnown } from '../../rotation/context.ts';
import { describeRevoked, needingReboot } from '../../rotation/repair/drift.ts';
import type { RepairInput } from '../../rotation/repair/model.ts';
import type { ClusterStore } from '../../store/index.ts';
import type { ClusterIdentity } from '../cluster-view.ts';
import { draftOperation } from '../operations.ts';
import { driftOf } from '../status/drift.ts';
import { type SecretDriftReport, secretDrift } from '../status/secret-drift.ts';
import { LOOK_AT_ALL } from '../status/status.ts';

/** What inspecting and repairing drift needs. */
export interface ConfigPorts extends Ports {
  readonly store: ClusterStore;
}

/** How the nodes differ from the bundle, outside a rotation. */
export interface DriftReport {
  readonly input: RepairInput;
  readonly identity: ClusterIdentity | undefined;
  /** One line per difference. */
  readonly drift: readonly string[];
  /** The part of the drift that is not about CAs. */
  readonly secrets: SecretDriftReport;
  readonly rebootRequired: readonly string[];
  /** Nodes that could only be read with a retired Talos CA. */
  readonly onRetiredCa: readonly string[];
}

/** The unstored operation that a repair runs as. Its UID is fixed, so that a second run recognises the cordons. */
export function repairOperation(now: number): TalosOperation {
  const draft = draftOperation(LOOK_AT_ALL, now);
  return { ...draft, metadata: { ...draft.metadata, name: 'config-apply', uid: 'config-apply' } };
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
  const secrets = await secretDrift(ports.store, repairer.session, input.observation.machines);
  const revoked = describeRevoked(input);
  const subjects = new Set(revoked.map((line) => line.split(': ')[0]));
  const distrusting = input.observation.machines
    .filter(isKnown)
    .filter(({ talos }) => talos.value.pki.apidIssuer !== input.current.talos);
  return {
    input,
    identity: await identityOf(repairer, input),
    drift: [
      ...revoked,
      ...driftOf(input.observation).filter((line) => !subjects.has(line.split(': ')[0])),
      ...secrets.drift.map(({ line }) => line),
    ],
    secrets,
    rebootRequired: needingReboot(input).map(({ name }) => name),
    onRetiredCa: retired.length === 0 ? [] : distrusting.map(({ name }) => name),
  };
}

async function identityOf({ session }: Repairer, { observation }: RepairInput): Promise<ClusterIdentity | undefined> {
  const plane = observation.machines.filter(isKnown).find(({ talos }) => talos.value.apiServerPort !== undefined);
  if (plane === undefined) return undefined;
  const { config } = await session.talos(plane, (client) => client.configuration('active'));
  const { clusterName = 'cluster', endpoint } = readMachineConfig(config.expose(), `the config of ${plane.name}`);
  return { name: clusterName, endpoint };
}
