import { type CaTarget, isCaTarget, type Target } from '../../../api/v1alpha1/index.ts';
import { talosHas } from '../../../pkg/machineconfig/talos-versions.ts';
import { type Certificate, keyTypeName, strongerAlgorithm } from '../../../pkg/pki/index.ts';
import { isKnown } from '../context.ts';
import { type Note, notes } from '../notes.ts';
import type { Observation } from '../observation.ts';

/**
 * Whether generated CAs get the stronger keys that Talos 1.15 makes. That needs every node to be known to run it. A
 * node that Ichor does not read may be too old for the new type, or could not catch up afterwards.
 *
 * @param discovered the Talos version of each member in discovery, for when Kubernetes cannot list the nodes.
 */
export function makesStrongerCas(observation: Observation, discovered: readonly string[] = []): boolean {
  const { operation, machines, machinesIncomplete, strayNodes = [], unlisted } = observation;
  const unread = [...(operation.spec.excludeNodes ?? []), ...strayNodes, ...(unlisted?.known ? unlisted.value : [])];
  const versions = machines.filter(isKnown).map(({ talos }) => talos.value.version);
  const isComplete = machinesIncomplete === undefined || discovered.length >= machines.length;
  if (!isComplete || unread.length > 0 || versions.length === 0 || versions.length < machines.length) return false;
  return [...versions, ...discovered].every((version) => talosHas(version, 'strongerCas'));
}

type CurrentCa = (target: CaTarget) => { readonly certificate: Certificate };

/** A plan's line about the CAs that get a stronger key, if any does. */
export function strongerCasLine(caOf: CurrentCa, targets: readonly Target[]): string | undefined {
  const changes = targets.filter(isCaTarget).flatMap((target) => {
    const { certificate } = caOf(target);
    const next = strongerAlgorithm(certificate);
    return next === undefined ? [] : `the ${target} CA from ${keyTypeName(certificate)} to ${next}`;
  });
  if (changes.length === 0) return undefined;
  return `The key type changes, as in a new cluster of Talos 1.15: ${changes.join(', ')}.`;
}

/** That line in the plan of a rotation, unless its new CAs are supplied or already stored. */
export function keyTypeNotes(observation: Observation, caOf: CurrentCa, targets: readonly Target[]): Note[] {
  const generates = observation.operation.spec.rotation?.to === undefined && observation.store.material === undefined;
  return notes('check', generates && makesStrongerCas(observation) && strongerCasLine(caOf, targets));
}
