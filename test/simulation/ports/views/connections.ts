import type { Connections } from '../../../../internal/engine/index.ts';
import type { Viewer } from './delay.ts';
import { withKubeViews } from './kube.ts';
import { withTalosViews } from './talos.ts';

/** Connections whose clients meet the faults of views; the very same ones where a run has none. */
export function withViews(viewer: Viewer, connections: Connections): Connections {
  if (viewer.views.planned.length === 0) return connections;
  return {
    ...connections,
    talos: (options) => withTalosViews(viewer, connections.talos(options)),
    kube: (options) => withKubeViews(viewer, connections.kube(options)),
  };
}
