// What the kubelets write for the simulator's own pods.
import type { SimMachine } from './machine.ts';
import type { FindVolumes } from './pod-volumes.ts';
import type { SimPod } from './workloads.ts';
import type { World } from './world.ts';

/** The name of each pod's projected volume, with its token and `ca.crt`. */
export const TOKEN_VOLUME = 'token';

/** How long before a pod's container its init container starts. Only a pod with an `init-file` has one. */
export const INIT_MS = 2_000;

/** A kubelet syncs a pod every 60 to 90 s, before `timing.pace` scales that. */
const SYNC_MS = 75_000;

/** A change to a pod makes its kubelet sync it. That took at most 0.7 s on real Talos. */
const PROMPTED_MS = 700;

const publishedFor = ({ kubernetes }: World, { namespace }: SimPod): string | undefined =>
  kubernetes.rootCas.get(namespace);

/** Gives a new pod its `ca.crt`, and rewrites that a whole period after the ConfigMap has changed. */
export function projectCa(world: World, pod: SimPod): void {
  const published = publishedFor(world, pod);
  pod.ca ??= published;
  if (pod.ca === published) return;
  pod.syncsAt ??= world.clock.now() + SYNC_MS * world.timing.pace;
  if (world.clock.now() >= pod.syncsAt) sync(world, pod);
}

/** Makes the kubelet sync a pod that has changed. */
export function promptSync(world: World, pod: SimPod): void {
  world.clock.schedule(PROMPTED_MS * world.timing.pace, () => sync(world, pod));
}

function sync(world: World, pod: SimPod): void {
  const machine = world.find(pod.node ?? '');
  if (!machine?.isUp || machine.isCutOff || !machine.kubelet.isRunning) return;
  pod.ca = publishedFor(world, pod);
  pod.syncsAt = undefined;
}

/** The volumes on a node. They last as long as their pod, which no reboot leaves. */
export function volumesOn(world: World, { name }: SimMachine): FindVolumes {
  return (uid) => {
    const pod = world.kubernetes.workloads.pods.find((each) => each.uid === uid && each.node === name);
    return (
      pod && {
        createdAt: pod.startedAt - INIT_MS,
        startedAt: pod.startedAt,
        ranAt: pod.failedAt ?? world.clock.now(),
        emptyDir: (volume) => pod.emptyDirs?.find((each) => each.name === volume),
        withCa: [`projected/${TOKEN_VOLUME}`],
        ca: pod.ca ?? publishedFor(world, pod),
      }
    );
  };
}
