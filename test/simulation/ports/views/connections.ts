import type { Connections } from '../../../../internal/engine/index.ts';
import type { Viewer } from './delay.ts';
import { withKubeViews } from './kube.ts';
import { withTalosViews } from './talos.ts';

/**
 * Wraps the connections so that their responses can be late, partial or errors (see `ViewFault`). Returns them
 * unchanged if the run has no such faults.
 */
export function withViews(viewer: Viewer, connections: Connections): Connections {
  if (viewer.views.planned.length === 0) return connections;
  return {
    ...connections,
    talos: (options) => withTalosViews(viewer, connections.talos(options)),
    kube: (options) => withKubeViews(viewer, connections.kube(options)),
  };
}
