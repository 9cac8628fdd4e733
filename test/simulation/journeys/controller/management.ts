import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROTATION_POLICY, type TalosCluster } from '../../../../api/v1alpha1/resources/index.ts';
import { startController } from '../../../../internal/controller/controller.ts';
import { startInformer } from '../../../../internal/controller/informer.ts';
import { createManagementApi } from '../../../../internal/lab/management/api.ts';
import { serveManagement } from '../../../../internal/lab/management/server.ts';
import { createKubernetesFleet } from '../../../../internal/operations/fleet/kubernetes.ts';
import { settingsOf } from '../../../../internal/operations/request.ts';
import { clusterMessage } from '../../../../internal/server/messages.ts';
import {
  type Management,
  objectsOf,
  openKubernetesStore,
  SECRET,
} from '../../../../internal/store/kubernetes/index.ts';
import { createSilentLogger } from '../../../../internal/telemetry/index.ts';
import { findingsOf } from '../../../../ui/src/clusters/findings.ts';
import { bundleText } from '../../../builders/own-bundle.ts';
import type { Views } from '../checks/facts.ts';
import { OWN_BUNDLES } from '../cluster.ts';
import type { Witness } from '../witness.ts';
import { clientOf } from './access.ts';

export const CLUSTER = { namespace: 'ichor', name: 'prod' } as const;
const RESYNC_MS = 120_000;

export type ManagementCluster = Awaited<ReturnType<typeof startManagement>>;

/**
 * An empty management cluster with the real controller. Writes its kubeconfig to `home`. With `isOwn`, it stands for
 * the cluster `prod` itself, although that one's etcd does not hold its objects.
 */
export async function startManagement({ time, world, connect, story }: Witness, home: string, isOwn = false) {
  const api = createManagementApi(world.clock, CLUSTER.namespace);
  const client = clientOf(api);
  const server = await serveManagement(api, { context: 'management', namespace: 'default' });
  mkdirSync(join(home, '.kube'), { recursive: true });
  // The CLI recognises the cluster by its CA.
  const trusting = (given: string): string => btoa(atob(given) + world.bundle.kubernetes.certificate.pem);
  const kubeconfig = isOwn ? server.kubeconfig.replace(/(?<=authority-data: )\S+/, trusting) : server.kubeconfig;
  writeFileSync(join(home, '.kube', 'config'), kubeconfig, { mode: 0o600 });
  const management: Management = {
    client,
    namespace: CLUSTER.namespace,
    context: 'management',
    followRotation() {},
    isOwnBundle: (key) => isOwn && key.endsWith(`/${CLUSTER.name}`),
    [Symbol.dispose]() {},
  };
  for (const [number, bundle] of Object.entries(OWN_BUNDLES)) {
    const data = { 'secrets.yaml': Buffer.from(bundleText(bundle)).toString('base64') };
    await objectsOf(client, SECRET, CLUSTER.namespace).create(`own-${number}`, { data });
  }
  const start = () =>
    startController({
      management,
      namespaces: [CLUSTER.namespace],
      identity: 'controller',
      clock: time.background,
      connections: connect(),
      log: {
        ...createSilentLogger(),
        warn: (text, fields) => story.push(`controller: ${text}\n${JSON.stringify(fields)}`),
      },
      settings: settingsOf({ settleMs: 1_000 }),
      resyncMs: RESYNC_MS,
      allowedHooks: [],
      env: {},
    });
  const fleetOf = ({ context }: ReturnType<typeof start>) =>
    createKubernetesFleet({ ...context, policies: startInformer(ROTATION_POLICY, context) });
  let controller = start();
  let fleet = fleetOf(controller);
  const stop = () => Promise.all([controller[Symbol.asyncDispose](), time.forUser().sleep(15_000)]);
  const wait = (ms: number): Promise<void> => time.during(time.forUser().sleep(ms));

  return {
    api,
    client,
    get fleet() {
      return fleet;
    },
    /** Stops the controller, runs `meanwhile`, and starts a new controller. */
    async restart(meanwhile: () => Promise<unknown>): Promise<void> {
      await stop();
      await meanwhile();
      controller = start();
      fleet = fleetOf(controller);
    },
    store: openKubernetesStore(management, CLUSTER),
    wait,
    /** What the conditions and the UI report once the controller has read the nodes again. */
    async views(): Promise<Views> {
      await wait(RESYNC_MS * 1.25);
      const { conditions = [], findings: listed = [] } = api.all<TalosCluster>('talosclusters')[0]?.status ?? {};
      // `Ready` reports a problem unless its reason is `Healthy`. During an operation, its reason says only that one is
      // in progress, so use the findings instead.
      const isBad = ({ type, status, reason }: { type: string; status: string; reason: string }): boolean => {
        if (type === 'Ready') return reason.endsWith('InProgress') ? listed.length > 0 : reason !== 'Healthy';
        return ['Drifted', 'SecretsExposed'].includes(type) && status === 'True';
      };
      const overview = await (await fleet.open({ namespace: CLUSTER.namespace, cluster: CLUSTER.name })).overview();
      const findings = findingsOf(clusterMessage(overview), world.clock.now()).map(({ label }) => label);
      // The UI shows a blocked operation as a badge rather than a finding, so count it here.
      if (overview.activeOperation?.state === 'Blocked') findings.push('Blocked');
      return {
        'the conditions': conditions.filter(isBad).map(({ type, message }) => `${type}: ${message}`),
        // Ignore the UI's warning about a stale export, which `cluster status --check` does not check.
        'the UI': findings.filter((label) => label !== 'Backup stale'),
      };
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await time.during(stop());
      await server[Symbol.asyncDispose]();
    },
  };
}
