import type { Connections } from '../../../internal/engine/index.ts';
import type { FaultPlan, SimProcess } from '../ports/faults.ts';
import { createSimConnections } from '../ports/index.ts';
import { createSimKube } from '../ports/kube-client.ts';
import { createApi } from './world/api.ts';
import type { Site } from './world/model.ts';

/** The connections of one Ichor process, which find the applications in the API and in the audit logs. */
export function connectSite(site: Site, process: SimProcess, faults: FaultPlan): Connections {
  const { world } = site;
  const connections = createSimConnections(world, process, faults);
  const serve = createApi(site);
  return {
    ...connections,
    kube: (options) => createSimKube({ world, process, faults, options, serve }),
    talos(options) {
      const client = connections.talos(options);
      async function* file(path, call) {
        // The simulator's own read fails if the node is down.
        await Array.fromAsync(client.logs.file(path, call));
        yield site.log.read(client.name);
      }
      return { ...client, logs: { ...client.logs, file } };
    },
  };
}
