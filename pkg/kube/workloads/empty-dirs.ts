import type { PodObject, Volume } from '../objects.ts';

const DATABASE_WORDS = ['db', 'database', 'storage'];

const SCRATCH = /^(\/var)?\/(tmp|run|cache)\/?$/;

/** An emptyDir in memory does not count: its owner has accepted that a reboot empties it. */
function onDisk({ spec: { volumes = [] } }: PodObject): Volume[] {
  return volumes.filter(({ emptyDir }) => emptyDir && emptyDir.medium !== 'Memory');
}

/** Whether a pod has an emptyDir that may hold more than scratch files. That is true of many with nothing to lose. */
export function hasDataInEmptyDir(pod: PodObject): boolean {
  const mounts = (pod.spec.containers ?? []).flatMap(({ volumeMounts = [] }) => volumeMounts);
  const isScratch = (volume: string): boolean =>
    volume === 'tmp' || mounts.some(({ name, mountPath = '' }) => name === volume && SCRATCH.test(mountPath));
  return onDisk(pod).some(({ name }) => !isScratch(name));
}

/** Whether a pod keeps its database in an emptyDir, as Prometheus and Grafana do without a claim. */
export function hasDatabaseInEmptyDir(pod: PodObject): boolean {
  const isNamed = onDisk(pod).some(({ name }) => name.split('-').some((word) => DATABASE_WORDS.includes(word)));
  return isNamed && !mountsClaim(pod);
}

function mountsClaim({ spec: { volumes = [], containers = [] } }: PodObject): boolean {
  const claims = volumes.filter(({ persistentVolumeClaim }) => persistentVolumeClaim).map(({ name }) => name);
  return containers.some(
    ({ volumeMounts = [], volumeDevices = [] }) =>
      volumeDevices.length > 0 || volumeMounts.some(({ name }) => claims.includes(name)),
  );
}
