import { onTestFinished } from 'vitest';
import { HANDOFF_ANNOTATION, handoffToken, type OperationStatus } from '../../../api/v1alpha1/index.ts';
import { TALOS_OPERATION } from '../../../api/v1alpha1/resources/index.ts';
import { objectsOf, registerCluster } from '../../../internal/store/kubernetes/index.ts';
import { aFolder } from '../../builders/cli.ts';
import { bundleText } from '../../builders/own-bundle.ts';
import { CLUSTER, startManagement } from '../journeys/controller/management.ts';
import { createWitness } from '../journeys/witness.ts';
import { createFaultPlan, createProcess, type PinnedFault } from '../ports/faults.ts';
import { clusterWith } from './builders.ts';
import { connectSite } from './connections.ts';
import { pass } from './hands.ts';
import { setUp } from './run.ts';
import { createTerminal } from './terminal.ts';
import { type App, type AppSpec, clientsOf, type Pod, servingCount } from './world/model.ts';

/** These applications, named alder, birch and so on, on a cluster such as `1+1`. Shows what befalls them. */
async function aSite(size: string, specs: readonly Partial<AppSpec>[], more = {}) {
  const story: string[] = [];
  const { site } = await setUp({ ...clusterWith(size, specs), ...more }, story);
  const first = site.apps.flatMap(({ pods }) => pods);
  const cutOff = new Set<string>();
  /** How many pods each application lacked, for each second in which any did. */
  const gaps: Map<App, number>[] = [];
  site.onTick = () => {
    for (const app of site.apps) if (clientsOf(app).some(({ lostAt }) => lostAt)) cutOff.add(app.spec.name);
    const down = site.apps.filter((app) => servingCount(app) < app.replicas);
    if (down.length > 0) gaps.push(new Map(down.map((app) => [app, app.replicas - servingCount(app)])));
  };
  const stopsOf = ({ app, stops }: Pod): number[] =>
    app.spec.containers.map((_, at) => stops.filter(({ container }) => container === at).length);
  return {
    site,
    story,
    apps: site.apps,
    pass: (seconds: number) => pass(site, seconds),
    /** The applications of which a client has lost the API at any time. */
    cutOff: () => [...cutOff],
    /** The most pods of these applications that were missing at once. */
    mostDown: (...apps: App[]) =>
      Math.max(0, ...gaps.map((gap) => apps.reduce((sum, app) => sum + (gap.get(app) ?? 0), 0))),
    /** For each of the first pods, how often each of its containers was stopped, unless the pod is gone. */
    fates: () => first.map((pod) => (pod.app.pods.includes(pod) ? stopsOf(pod) : 'replaced')),
  };
}

/** A site and a cluster directory, with the test as the owner. */
export async function aDesk(size: string, specs: readonly Partial<AppSpec>[], more = {}) {
  const [view, folder] = [await aSite(size, specs, more), aFolder()];
  onTestFinished(() => folder[Symbol.dispose]());
  const hooks = { onStage: (_stage: string): void => undefined };
  const terminal = await createTerminal(view.site, folder.path, [], (stage) => hooks.onStage(stage));
  async function ichor(line: string) {
    const { code, stdout, stderr } = await terminal.run(line);
    return { code, stdout, text: stderr + stdout };
  }
  return {
    ...view,
    hooks,
    terminal,
    ichor,
    /** Follows a rotation to its end, or presses Ctrl-C at a block. */
    rotate: (flags: string) => ichor(`cluster rotate ${flags} --yes --follow --log decisions.jsonl`),
    status: async (): Promise<OperationStatus> => JSON.parse((await ichor('operation get -o json')).stdout).status,
    async check() {
      const { code, stdout } = await ichor('cluster status --check --expiry-days 0 -o json');
      return { code, rows: JSON.parse(stdout).workloads?.items ?? [] };
    },
  };
}

/** A site that is registered with the real controller. */
export async function aManagedSite(size: string, specs: readonly Partial<AppSpec>[]) {
  const [view, home] = [await aSite(size, specs), aFolder()];
  const { world } = view.site;
  const planned: PinnedFault[] = [];
  const faults = createFaultPlan(world, planned);
  const connect = () => connectSite(view.site, createProcess('controller'), faults);
  const witness = { ...createWitness(world), connect };
  const management = await startManagement(witness, home.path);
  onTestFinished(async () => {
    await management[Symbol.asyncDispose]();
    home[Symbol.dispose]();
  });
  const endpoints = world.planes().map(({ address }) => address);
  await registerCluster(management.client, { ...CLUSTER, endpoints, bundle: Buffer.from(bundleText(world.bundle)) });
  const operations = objectsOf(management.client, TALOS_OPERATION, CLUSTER.namespace);
  const status = async (): Promise<OperationStatus | undefined> => (await operations.get('rotation'))?.status;
  return {
    ...view,
    operations,
    faults,
    plan: (fault: PinnedFault): void => void planned.push(fault),
    restart: () => witness.time.during(management.restart(async () => undefined)),
    create: (spec: object) =>
      operations.create('rotation', { spec: { clusterRef: { name: CLUSTER.name }, type: 'rotation', ...spec } }),
    /** Lets the controller work until this holds, for an hour at most. Acknowledges the hand-off. */
    async until(holds: (status: OperationStatus) => boolean): Promise<OperationStatus> {
      for (let tries = 0; tries < 720; tries += 1) {
        const now = await status();
        if (now && holds(now)) break;
        if (now?.reason === 'AwaitingCredentials') {
          const annotations = { [HANDOFF_ANNOTATION]: handoffToken(now.caRotation) };
          await operations.patch('rotation', { metadata: { annotations } });
        }
        await management.wait(5_000);
      }
      return status();
    },
  };
}
