// What the applications' pods have on their nodes' disks.
import { hasWritten, isData, type Writing } from '../../../../internal/simulator/empty-dirs.ts';
import type { EmptyDir, SimMachine } from '../../../../internal/simulator/index.ts';
import type { PodVolumes } from '../../../../internal/simulator/pod-volumes.ts';
import type { AppSpec, Pod, Site } from './model.ts';

/** The projected volume with the token and `ca.crt`. */
export const TOKEN_VOLUME = 'kube-api-access';

/** The ConfigMap volume of an application with `mountsRootCa`. */
export const ROOT_CA_VOLUME = 'root-ca';

export function emptyDirsOf({ emptyDir, emptyDirs = [] }: AppSpec): readonly EmptyDir[] {
  return emptyDir ? [{ name: emptyDir, holds: emptyDir === 'db' ? 'database' : 'nothing' }, ...emptyDirs] : emptyDirs;
}

function writingOf({ world }: Pick<Site, 'world'>, { initAt, rerun, startedAt, run, readyChangedAt }: Pod): Writing {
  const crashedAt = run?.restartsAt === undefined ? undefined : run.crash?.at;
  const ranAt = run ? (crashedAt ?? world.clock.now()) : readyChangedAt;
  return { createdAt: Math.min(initAt ?? Infinity, startedAt ?? Infinity), refilledAt: rerun?.at, startedAt, ranAt };
}

/** The emptyDirs in which a pod's containers have written something that a new pod would lack. */
export function dataOf(site: Pick<Site, 'world'>, pod: Pod): EmptyDir[] {
  return hasWritten(writingOf(site, pod)) ? emptyDirsOf(pod.app.spec).filter(isData) : [];
}

/** A pod's volumes exist from the start of its init container until the pod has ended. */
export function findVolumes(site: Site, machine: SimMachine, uid: string): PodVolumes | undefined {
  const pod = site.apps.flatMap(({ pods }) => pods).find((each) => each.uid === uid && each.node === machine.name);
  if (pod === undefined || (pod.initAt ?? pod.startedAt) === undefined) return undefined;
  const { spec } = pod.app;
  return {
    ...writingOf(site, pod),
    emptyDir: (name) => emptyDirsOf(spec).find((each) => each.name === name),
    withCa: [`projected/${TOKEN_VOLUME}`, ...(spec.mountsRootCa ? [`configmap/${ROOT_CA_VOLUME}`] : [])],
    ca: pod.run?.files.ca,
  };
}
