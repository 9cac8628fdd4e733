import type { Connections } from '../../../../internal/engine/index.ts';
import type { Viewer } from './delay.ts';
import { withKubeViews } from './kube.ts';
import { withTalosViews } from './talos.ts';

/** Wraps the connections so that their clients inject view faults. Returns them unchanged if the run has none. */
export function withViews(viewer: Viewer, connections: Connections): Connections {
  if (viewer.views.planned.length === 0) return connections;
  return {
    ...connections,
    talos: (options) => withTalosViews(viewer, connections.talos(options)),
    kube: (options) => withKubeViews(viewer, connections.kube(options)),
  };
}
