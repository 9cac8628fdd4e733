import { isDeepStrictEqual } from 'node:util';
import {
  stampConditions,
  TALOS_MACHINE,
  type TalosCluster,
  type TalosMachine,
  type TalosMachineStatus,
} from '../../../api/v1alpha1/resources/index.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { labelsFor, listForCluster, objectsOf, ownedBy, retryOnConflict } from '../../store/kubernetes/index.ts';
import type { Nodes } from '../cluster/status.ts';
import { type Verdict, verdict } from '../conditions.ts';
import type { ControllerContext } from '../context.ts';
import { machineHealth, machineReadiness } from './readiness.ts';

interface MachineFacts {
  readonly nodes: Nodes;
  /** If set, this is used as the Ready condition of every TalosMachine. */
  readonly override: Verdict | undefined;
}

/**
 * Keeps one TalosMachine per node, and returns the names of the nodes that are not ready. A TalosMachine is deleted
 * only if the list of nodes is complete, and never if a user has set its address.
 */
export function syncMachines(
  { client, clock }: ControllerContext,
  cluster: TalosCluster,
  { nodes: observation, override }: MachineFacts,
): Promise<string[]> {
  const { namespace, name } = cluster.metadata;
  const objects = objectsOf<TalosMachine>(client, TALOS_MACHINE, namespace);

  // A cluster's name has no dot, so these names cannot collide between clusters.
  const create = (hostname: string): Promise<TalosMachine> =>
    objects.create(`${name}.${hostname}`, {
      metadata: { labels: labelsFor(name, 'machine'), ownerReferences: ownedBy(cluster) },
      spec: { clusterRef: { name }, hostname },
    });

  async function update(
    machine: TalosMachine,
    facts: Partial<TalosMachineStatus>,
    ready: Verdict,
    health = ready,
  ): Promise<void> {
    const conditions = stampConditions(
      machine.status?.conditions,
      [
        { type: 'Ready', ...(override ?? ready) },
        { type: 'Healthy', ...health },
      ],
      clock.now(),
    );
    const { timedOut: _earlier, ...kept } = machine.status ?? {};
    const status = { ...kept, ...facts, observedGeneration: machine.metadata.generation, conditions };
    if (!isDeepStrictEqual(status, machine.status)) await objects.replaceStatus(machine, status);
  }

  async function unlisted(machine: TalosMachine): Promise<void> {
    const why = observation.machinesIncomplete;
    if (why === undefined && machine.spec.address === undefined) await objects.delete(machine.metadata.name);
    else if (machine.status)
      await update(machine, {}, verdict('Unknown', 'Unreachable', why ?? 'the Node does not exist'));
  }

  return retryOnConflict(async () => {
    const remaining = new Map((await listForCluster(objects, name)).map((each) => [each.spec.hostname, each]));
    const notReady: string[] = [];
    for (const seen of observation.machines) {
      const machine = remaining.get(seen.name) ?? (await create(seen.name));
      remaining.delete(seen.name);
      const ready = machineReadiness(seen, observation);
      if (ready.status !== 'True') notReady.push(seen.name);
      await update(machine, factsOf(seen, machine), ready, machineHealth(seen, observation.unhealthy));
    }
    for (const machine of remaining.values()) await unlisted(machine);
    return notReady;
  });
}

function factsOf(
  { name, role, address, talos }: MachineObservation,
  { spec }: TalosMachine,
): Partial<TalosMachineStatus> {
  return {
    nodeName: name,
    role,
    address: spec.address ?? address,
    ...(talos.known && { talosVersion: talos.value.version }),
    ...(!talos.known && talos.timedOut && { timedOut: true }),
  };
}
