import { restartPolicyOf } from '../../api/v1alpha1/index.ts';
import { openEmbeddedStore } from '../../internal/store/index.ts';
import { UnfinishedError } from './recorder.ts';
import type { Recording } from './recording.ts';
import { stepsOf } from './trail.ts';

/** Facts about a cluster that cannot be read from its directory. */
export interface OfTheCluster extends Pick<Recording, 'talosVersion' | 'shape'> {
  readonly cluster: Recording['provenance']['cluster'];
}

/**
 * Builds a recording of the last rotation in a cluster directory, even if no observer watched it. The order of actions
 * comes from the audit trail, and the targets from the operation.
 *
 * @throws {UnfinishedError} if the last operation did not finish, or there is none
 */
export async function recordingFromTrail(directory: string, known: OfTheCluster): Promise<Recording> {
  const store = await openEmbeddedStore({ directory });
  const operations = await store.listOperations();
  const operation = operations.reduce<(typeof operations)[number] | undefined>(
    (last, each) =>
      last !== undefined && last.metadata.creationTimestamp > each.metadata.creationTimestamp ? last : each,
    undefined,
  );
  if (operation === undefined) throw new UnfinishedError(`no operation was ever begun in ${directory}`);
  const { metadata, spec, status } = operation;
  if (status.stage !== 'Done') {
    throw new UnfinishedError(`${metadata.name} in ${directory} stands in ${status.stage}; expected Done`);
  }
  const { entries } = await store.readAudit();
  return {
    provenance: { cluster: known.cluster, date: metadata.creationTimestamp.slice(0, 10) },
    talosVersion: known.talosVersion,
    shape: known.shape,
    // List the nodes that the last stage was applied to. A node counts as a control plane if it has an API server.
    machines: status.caRotation.applied
      .map(({ machine, apiServerInstance }) => ({
        name: machine,
        role: apiServerInstance === undefined ? ('worker' as const) : ('controlplane' as const),
      }))
      .sort((a, b) => (a.role === b.role ? (a.name < b.name ? -1 : 1) : a.role === 'controlplane' ? -1 : 1)),
    options: {
      targets: status.caRotation.targets,
      restartWorkloads: restartPolicyOf(spec),
      rootCaBundle: spec.rootCaBundle ?? 'Publish',
      previousBundle: spec.previousBundle,
    },
    steps: stepsOf(entries, metadata.name).map(({ begunAt: _, ...step }) => step),
  };
}
