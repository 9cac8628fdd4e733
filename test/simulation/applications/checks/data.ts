import { dataOf, emptyDirsOf } from '../world/empty-dirs.ts';
import { type AppSpec, type Pod, SAFE_TO_EVICT, type StopCause } from '../world/model.ts';
import { hasIchorsCordon } from '../world/nodes.ts';
import { type Check, type Fail, isDefault, isSkipped, type Scene } from './check.ts';

const isDatabaseName = (name: string): boolean => /(^|-)db$/.test(name);

const isScratch = (name: string, mountPath = ''): boolean =>
  /tmp|cache/.test(name) || (/tmp|cache/.test(mountPath) && !name.includes('data'));

const isInterchangeable = ({ kind, replicas }: AppSpec): boolean =>
  kind === 'DaemonSet' || (kind === 'Deployment' && replicas > 1);

const isGivenUp = (pod: Pod): boolean =>
  [pod, pod.app].some(({ annotations }) => annotations[SAFE_TO_EVICT] === 'true');

/**
 * The emptyDirs in which a pod has really written data, less those that the manual says Ichor does not protect: in
 * memory, scratch, and unless the name says that it is a database, beside a writable claim or in interchangeable pods.
 */
export function protectedDataOf(scene: Pick<Scene, 'world'>, pod: Pod): string[] {
  const { spec } = pod.app;
  return dataOf(scene, pod)
    .filter(({ name, mountPath, medium }) => !medium && !isScratch(name, mountPath))
    .filter(({ name }) => isDatabaseName(name) || !(isInterchangeable(spec) || spec.claim === 'writable'))
    .map(({ name }) => name);
}

export const ERASES_DATA = 'W9 no rotation erases data that its owner has not given up';

/**
 * W9: under the defaults, no rotation erases a pod's data that its owner has not given up. Ichor asks about reboots
 * only before its first change, so a drain or a reboot may erase what a pod began to hold later. It never asks about a
 * DaemonSet. A refusal names only pods on a control plane that may have something to lose, and none twice.
 */
export function dataSurvives(scene: Scene, fail: Fail): Check {
  const pods = (): Pod[] => scene.apps.flatMap((app) => app.pods);
  let [heldAtStart, hasBegun] = [new Set<Pod>(), false];

  function isLeftToReboots(pod: Pod): boolean {
    return !heldAtStart.has(pod) || pod.app.spec.kind === 'DaemonSet' || scene.typed.includes('never');
  }

  function mayLose(pod: Pod): boolean {
    const { spec } = pod.app;
    const isNamed = emptyDirsOf(spec).some(({ name }) => isDatabaseName(name));
    const isRebooted = scene.world.find(pod.node)?.plane !== undefined && spec.kind !== 'DaemonSet';
    return isRebooted && (spec.kind === 'Pod' || isNamed || protectedDataOf(scene, pod).length > 0);
  }

  function stopping(pod: Pod, cause: StopCause): void {
    const volumes = protectedDataOf(scene, pod);
    if (volumes.length === 0 || cause === 'restart in place' || !isDefault(scene)) return;
    if (isGivenUp(pod) || isSkipped(scene, pod.app)) return;
    const isDrained = cause !== 'rollout' && (pod.movesAt !== undefined || hasIchorsCordon(scene.world.find(pod.node)));
    if ((cause === 'reboot' || cause === 'preemption' || isDrained) && isLeftToReboots(pod)) return;
    fail(ERASES_DATA, `the ${cause} of ${pod.name} on ${pod.node} erases ${volumes.join(', ')}`);
  }

  return {
    command(line) {
      if (!hasBegun && line.startsWith('cluster rotate'))
        heldAtStart = new Set(pods().filter((pod) => protectedDataOf(scene, pod).length > 0));
    },
    reported() {
      hasBegun = true;
    },
    exited(code) {
      if (code === 0) hasBegun = false;
    },
    tick() {
      // A pod may end with a loss of power, which is not Ichor's doing.
      for (const pod of heldAtStart) if (scene.powerless.has(pod.node)) heldAtStart.delete(pod);
    },
    stopping,
    preempted: (pod) => stopping(pod, 'preemption'),
    refused(named) {
      for (const pod of named) {
        if (isGivenUp(pod)) fail('W9 a rotation asks about a pod once', `${pod.name} has been given up`);
        else if (!mayLose(pod)) fail('W9 a rotation asks only about a loss', `${pod.name} has nothing to lose`);
      }
    },
  };
}
