// Pairs each real pod with a pod of the world, and plays its kubelet.
import { controllerOf, isKubeError, type PodObject } from '../../../pkg/kube/index.ts';
import { isFinished } from '../../../pkg/kube/workloads/pods.ts';
import type { Pod, Site } from '../../simulation/applications/world/model.ts';
import { type Api, PODS } from './apis.ts';
import { GATE } from './objects.ts';
import { isReady, isTerminating } from './view.ts';

export interface Twins {
  /** The name of a real pod's twin in the world, or a note that it has none. */
  nameOf(pod: PodObject): string;
  /** The twin of the real pod with this name. */
  find(name: string): Pod | undefined;
  /** Makes one pass over the real pods. */
  tend(): Promise<void>;
}

const appOf = ({ metadata }: PodObject): string | undefined => metadata.labels?.app;

/** Two pods with the same key can be twins. */
function keyOf(pod: PodObject): string | undefined {
  const kind = controllerOf(pod)?.kind;
  if (kind === 'DaemonSet') return `${appOf(pod)} on ${pod.spec.nodeName}`;
  return kind === 'ReplicaSet' && !isFinished(pod) ? appOf(pod) : pod.metadata.name;
}

/** Kubernetes has no controller for these, so the test is their operator. */
const isOperated = (pod: PodObject): boolean => controllerOf(pod)?.kind === 'Database';

/**
 * The world decides only what is outside Kubernetes's control plane: when a container starts, is ready and has stopped.
 * It also chooses among the nodes, and the real scheduler must accept that choice, or find none either.
 */
export function createTwins(site: Site, world: Api, real: Api): Twins {
  /** By the UID of the real pod. */
  const twins = new Map<string, PodObject>();
  const startedInBoot = new Map<string, number>();
  let isFirstStart = true;
  let listed: readonly PodObject[] = [];

  const pathOf = ({ metadata }: PodObject): string => `${PODS}/${metadata.name}`;
  const remove = (pod: PodObject, options: object): Promise<unknown> =>
    real.send('DELETE', pathOf(pod), { ...options, preconditions: { uid: pod.metadata.uid } });
  const patch = (pod: PodObject, subresource: string, change: object): Promise<unknown> =>
    real.send('PATCH', pathOf(pod) + subresource, {
      metadata: { resourceVersion: pod.metadata.resourceVersion },
      ...change,
    });

  /** Returns the pods of the world that still have no twin. */
  async function pair(simulated: readonly PodObject[], pods: readonly PodObject[]): Promise<PodObject[]> {
    const paired = new Set([...twins.values()].map(({ metadata }) => metadata.uid));
    const unpaired = simulated.filter(({ metadata }) => !paired.has(metadata.uid));
    for (const twin of unpaired) {
      const found = pods.find((pod) => !twins.has(pod.metadata.uid) && keyOf(pod) === keyOf(twin));
      const isFromThePast = isFirstStart && isFinished(twin);
      if (found !== undefined) twins.set(found.metadata.uid, twin);
      else if ((isOperated(twin) || isFromThePast) && !pods.some((pod) => keyOf(pod) === keyOf(twin))) {
        const { name, labels, finalizers } = twin.metadata;
        const spec = { ...twin.spec, ...(!isFromThePast && { ...GATE, nodeName: undefined }) };
        await real.send('POST', PODS, { metadata: { name, labels, finalizers }, spec });
      }
    }
    return unpaired.filter((twin) => ![...twins.values()].includes(twin));
  }

  /** On real Talos, a reboot ends every pod. That holds here even if the world thinks otherwise. */
  function hasSeenReboot(pod: PodObject): boolean {
    if (pod.status?.phase !== 'Running' || isTerminating(pod)) return false;
    const { isUp, boot } = site.world.find(pod.spec.nodeName);
    if (!startedInBoot.has(pod.metadata.uid)) startedInBoot.set(pod.metadata.uid, boot);
    return !isUp || startedInBoot.get(pod.metadata.uid) !== boot;
  }

  async function release(pod: PodObject, { spec: { nodeName } }: PodObject): Promise<void> {
    const nodeSelector = nodeName && { 'kubernetes.io/hostname': nodeName };
    if ('schedulingGates' in pod.spec) await patch(pod, '', { spec: { schedulingGates: null, nodeSelector } });
  }

  async function report(pod: PodObject, phase: string | undefined, ready: boolean): Promise<void> {
    const conditions = [{ type: 'Ready', status: ready ? 'True' : 'False' }];
    if (phase !== pod.status?.phase || ready !== isReady(pod))
      await patch(pod, '/status', { status: { phase, conditions } });
  }

  async function step(pod: PodObject, twin: PodObject | undefined, mustBeReady: boolean): Promise<unknown> {
    const isLeaving = twin === undefined || isTerminating(twin);
    if (isLeaving && !isTerminating(pod) && isOperated(twins.get(pod.metadata.uid))) return remove(pod, {});
    if (hasSeenReboot(pod) && !(twin && isFinished(twin))) return report(pod, 'Succeeded', false);
    if (twin === undefined) return isTerminating(pod) && remove(pod, { gracePeriodSeconds: 0 });
    if (pod.spec.nodeName === undefined) return release(pod, twin);
    if (isFinished(pod)) return isTerminating(pod) && remove(pod, { gracePeriodSeconds: 0 });
    return report(pod, twin.status?.phase, mustBeReady || isReady(twin));
  }

  return {
    nameOf: (pod) => twins.get(pod.metadata.uid)?.metadata.name ?? `${pod.metadata.name} (no twin)`,
    find(name) {
      const twin = twins.get(listed.find(({ metadata }) => metadata.name === name)?.metadata.uid);
      return site.apps.flatMap(({ pods }) => pods).find(({ uid }) => uid === twin?.metadata.uid);
    },
    async tend() {
      const [simulated, pods] = await Promise.all([world.list<PodObject>(PODS), real.list<PodObject>(PODS)]);
      listed = pods;
      const missing = await pair(simulated, pods);
      isFirstStart &&= missing.length > 0;
      for (const pod of pods.filter(({ metadata }) => twins.has(metadata.uid))) {
        const twin = simulated.find(({ metadata }) => metadata.uid === twins.get(pod.metadata.uid)?.metadata.uid);
        // A replica that is sick now was ready when its StatefulSet created the later ones.
        const mustBeReady = isFirstStart && missing.some((each) => appOf(each) === appOf(pod));
        await step(pod, twin, mustBeReady && twin?.status?.phase === 'Running').catch((error: unknown) => {
          if (!isKubeError(error, 'not-found', 'conflict')) throw error;
        });
      }
    },
  };
}
