import { expect, it } from 'vitest';
import { beginReboot } from '../../../internal/simulator/index.ts';
import { listEmptyDir } from '../../../internal/simulator/pod-volumes.ts';
import { clusterWith } from '../applications/builders.ts';
import { pass } from '../applications/hands.ts';
import { setUp } from '../applications/run.ts';
import { containerIdOf, restartCountOf } from '../applications/world/containers.ts';
import { deletePod } from '../applications/world/kubelet.ts';
import type { AppSpec } from '../applications/world/model.ts';
import { podObject } from '../applications/world/objects.ts';
import { podsOf } from '../ports/pod-containers.ts';

async function aPod(spec: Partial<AppSpec>) {
  const { site } = await setUp(clusterWith('1+0', [spec]), []);
  const { world, apps } = site;
  const [[pod], machine] = [apps[0].pods, world.find('cp1')];
  const volumes = podsOf(world).volumes(machine);
  function files(name: string, uid = pod.uid) {
    const root = `/var/lib/kubelet/pods/${uid}/volumes/kubernetes.io~empty-dir/${name}`;
    return listEmptyDir(world, volumes, { root, types: ['file'] });
  }
  const stop = (id: string): void => podsOf(world).stop(machine, `apps/${pod.name}:${id}`);
  return { site, world, machine, pod, files, stop, ca: () => volumes(pod.uid).ca };
}

it("dates an init container's file before its end, and a database after it", async () => {
  const emptyDirs = [
    { name: 'config', holds: 'init-file' },
    { name: 'state', holds: 'database' },
    { name: 'sockets', holds: 'placeholders' },
    { name: 'damaged', holds: 'unreadable' },
  ] as const;
  const { pod, files } = await aPod({ initSeconds: 3, emptyDirs });
  const finishedAt = Date.parse(Object(podObject(pod).status).initContainerStatuses[0].state.terminated.finishedAt);
  const later = (name: string) => files(name).filter(({ size, modifiedAt }) => size > 0 && modifiedAt > finishedAt);

  expect(files('config')).toMatchObject([{ name: 'config.yaml' }]);
  expect([later('config'), later('sockets')]).toEqual([[], []]);
  expect(() => files('unknown')).toThrow('no such file or directory');
  expect(later('state')).toMatchObject([{ name: 'wal/00000000' }]);
  expect(files('damaged').at(-1)).toMatchObject({ name: 'wal', error: 'input/output error' });
});

it('stops a container that has run before only by its ID, and keeps its files', async () => {
  const { site, pod, files, stop } = await aPod({ emptyDirs: [{ name: 'certificates', holds: 'file' }] });
  const before = files('certificates');
  async function restarts(id: string): Promise<number> {
    stop(id);
    await pass(site, 60);
    return restartCountOf(pod, 0);
  }

  expect([await restarts('c0'), await restarts('c0'), await restarts(`c0:${containerIdOf(pod, 0)}`)]).toEqual([
    1, 1, 2,
  ]);
  expect(() => stop('c0:nothing')).toThrow('not found');
  expect(files('certificates')).toEqual(before);
});

it.each(['a deletion', 'a reboot'])('ends the files with %s, and does not recreate a bare pod', async (what) => {
  const { site, world, machine, pod, files } = await aPod({ kind: 'Pod', emptyDir: 'db' });
  expect(files('db')).not.toEqual([]);

  if (what === 'a reboot') beginReboot(world, machine, true);
  else deletePod(site, pod, 'deletion');
  await pass(site, 300);

  expect(() => files('db')).toThrow('no such file or directory');
  expect(pod.app.pods).toEqual([]);
});

it('rewrites ca.crt at the next sync, which a new annotation brings about within a second', async () => {
  const { site, world, pod, ca } = await aPod({});
  const published = ca();
  Object.assign(pod.run.files, { ca: 'an earlier CA', syncedAt: world.clock.now() });

  await pass(site, 30);
  expect(ca()).toBe('an earlier CA');
  pod.annotations = { note: 'now' };
  await pass(site, 1);

  expect(ca()).toBe(published);
});
