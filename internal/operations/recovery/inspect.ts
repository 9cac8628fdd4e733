import type { OperationSpec } from '../../../api/v1alpha1/index.ts';
import { readMachineConfig } from '../../../pkg/machineconfig/index.ts';
import type { Ports } from '../../engine/index.ts';
import { isKnown } from '../../rotation/context.ts';
import type { Observation } from '../../rotation/observation.ts';
import { describeRevoked, needingReboot } from '../../rotation/repair/drift.ts';
import { type Drift, repairOf } from '../../rotation/repair/model.ts';
import type { ClusterStore } from '../../store/index.ts';
import { type ClusterIdentity, type ClusterView, createClusterView } from '../cluster-view.ts';
import { draftOperation } from '../operations.ts';
import { describeLeftovers, driftOf } from '../status/drift.ts';

/** What inspecting and repairing drift needs. */
export interface ConfigPorts extends Ports {
  readonly store: ClusterStore;
}

/** How the nodes differ from the bundle, outside a rotation. */
export interface DriftReport {
  readonly observation: Observation;
  readonly identity: ClusterIdentity | undefined;
  /** The first observation, made with the bundle's Talos CA before any retired CA was tried. */
  readonly first: Observation;
  readonly drift: readonly Drift[];
  readonly rebootRequired: readonly string[];
  /** Nodes that could only be read with a retired Talos CA. */
  readonly onRetiredCa: readonly string[];
}

/** The spec of a repair with no options. */
export const REPAIR: OperationSpec = {
  type: 'Repair',
  paused: false,
  restartWorkloads: 'Never',
  previousBundle: 'Archive',
};

/** Compares every node with the bundle. Nodes that refuse its Talos CA are read with the archived ones. Only reads. */
export async function inspectDrift(
  ports: ConfigPorts,
  view: ClusterView,
  spec: OperationSpec = REPAIR,
): Promise<DriftReport> {
  const operation = draftOperation(spec, ports.clock.now());
  const first = await view.observe(operation);
  const isUntrusted = first.machines.some(({ talos }) => !talos.known && talos.why === 'untrusted');
  const retired = isUntrusted ? await ports.store.readArchive() : [];
  if (retired.length === 0) return { ...(await reportOf(view, first)), first, onRetiredCa: [] };
  using wider = createClusterView({ ...ports, retired });
  return { ...(await reportOf(wider, await wider.observe(operation))), first };
}

async function reportOf(view: ClusterView, observation: Observation): Promise<Omit<DriftReport, 'first'>> {
  const seen = { observation };
  const { current, secrets } = repairOf(seen);
  const revoked = describeRevoked(seen);
  const isNew = ({ machine, target }: Drift): boolean =>
    !revoked.some((each) => each.machine === machine && each.target === target);
  const ours: unknown[] = [current.talos, observation.store.material?.talos?.new.fingerprint ?? current.talos];
  const distrusting = observation.machines
    .filter(isKnown)
    .filter(({ talos }) => !ours.includes(talos.value.pki.apidIssuer));
  return {
    observation,
    identity: await identityOf(view, observation),
    drift: [...revoked, ...driftOf(observation).filter(isNew), ...secrets, ...describeLeftovers(seen)],
    rebootRequired: needingReboot(seen).map(({ name }) => name),
    onRetiredCa: distrusting.map(({ name }) => name),
  };
}

async function identityOf({ session }: ClusterView, { machines }: Observation): Promise<ClusterIdentity | undefined> {
  const plane = machines.filter(isKnown).find(({ talos }) => talos.value.apiServerPort !== undefined);
  if (plane === undefined) return undefined;
  const { config } = await session.talos(plane, (client) => client.configuration('active'));
  const { clusterName = 'cluster', endpoint } = readMachineConfig(config.expose(), `the config of ${plane.name}`);
  return { name: clusterName, endpoint };
}
