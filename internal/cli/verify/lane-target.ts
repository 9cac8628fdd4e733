import { readFile } from 'node:fs/promises';
import { TALOS_CLUSTER } from '../../../api/v1alpha1/resources/index.ts';
import { proxyFromEnvironment } from '../../../pkg/net/index.ts';
import { isWithheld, presentable } from '../../../pkg/pki/index.ts';
import { parseTalosconfig, selectContext } from '../../../pkg/talos/index.ts';
import { talosAuthorities } from '../../engine/identities.ts';
import { readAudit } from '../../lane/audit.ts';
import { endpointsInTalosconfig } from '../../lane/endpoints.ts';
import type { LaneTarget } from '../../lane/lane.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { draftOperation } from '../../operations/operations.ts';
import { specOf } from '../../operations/request.ts';
import { acceptLosses } from '../../operations/workloads/reboot-losses.ts';
import { objectsOf } from '../../store/kubernetes/index.ts';
import { type Invocation, text } from '../command.ts';
import type { RegisteredCluster } from '../kubernetes/open-registered.ts';
import { type OpenedTarget, selectionOf } from '../open-target.ts';
import { setPaused } from './pause.ts';

/**
 * The delay for each read of the audit trail from Kubernetes. The verification polls in a tight loop, which suits a
 * file but not an API server.
 */
const AUDIT_POLL_MS = 250;

/** Gives the checks of `ichor cluster verify` access to a cluster in either store. */
export function laneTarget(invocation: Invocation, target: OpenedTarget): LaneTarget {
  const { kind, store, files, directory } = target;
  const path = files.path('talosconfig');
  async function readContext(): Promise<ReturnType<typeof selectContext>> {
    const talosconfig = await (kind === 'directory' ? store.readTalosconfig() : readFile(path, 'utf8'));
    return selectContext(parseTalosconfig(talosconfig, path), path, undefined);
  }
  const common: Omit<LaneTarget, 'selection' | 'audit' | 'changeEndpoints'> = {
    kind,
    async acceptLosses(reboots) {
      const { clock } = invocation.environment;
      // Earlier steps have replaced the credentials, so this takes new connections.
      using view = createClusterView({ store, connections: await invocation.environment.connections(), clock });
      const spec = specOf({ command: 'rotate', targets: ['etcd'] });
      const draft = draftOperation(reboots === 'always' ? { ...spec, reboots: 'Always' } : spec, clock.now());
      return await acceptLosses(view, await view.observe(draft));
    },
    async readContext() {
      const context = await readContext();
      if (!isWithheld(context.credentials.certificate)) return context;
      const cas = talosAuthorities(await store.readState());
      return {
        ...context,
        credentials: await presentable(context.credentials, cas, invocation.environment.clock.now()),
      };
    },
    async readProxies() {
      const access = await store.access();
      return (api, address) => access[`${api}Proxy`] ?? proxyFromEnvironment(address, invocation.environment.env);
    },
    operations: () => store.listOperations(),
    setPaused: (name, paused) => setPaused(store, invocation.environment.clock, name, paused),
    bundle: async () => (await store.readBundle()).bundle,
  };
  if (target.kind === 'controller') return { ...common, ...throughController(invocation, target) };
  return {
    ...common,
    selection: selectionOf(invocation, target),
    audit: () => readAudit(directory),
    changeEndpoints: async (change) => endpointsInTalosconfig(path, (await readContext()).name)(change),
  };
}

function throughController(
  { options, environment }: Invocation,
  { store, client, selection, directory, context }: RegisteredCluster,
): Pick<LaneTarget, 'selection' | 'audit' | 'changeEndpoints'> {
  return {
    selection: [
      ...selection,
      // Pass the context explicitly, so that `kubectl config use-context` cannot point a later step at another cluster.
      ...(text(options, 'context') === undefined ? ['--context', context] : []),
      // Lets later steps find the new kubeconfig of a cluster that hosts its own controller.
      ...(text(options, 'credentialsDir') === undefined ? ['--credentials-dir', directory] : []),
    ],
    async audit() {
      await environment.clock.sleep(AUDIT_POLL_MS);
      return (await store.readAudit()).entries;
    },
    async changeEndpoints(change) {
      const { endpoints } = (await store.readCluster()).spec;
      await objectsOf(client, TALOS_CLUSTER, store.namespace).patch(store.name, {
        spec: { endpoints: change(endpoints) },
      });
      return endpoints;
    },
  };
}
