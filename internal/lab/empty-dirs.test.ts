import { expect, it, onTestFinished } from 'vitest';
import { aTalosLab } from '../../test/builders/talos-lab.ts';
import { describeReal } from '../../test/support/real.ts';
import { answer, type EmptyDir } from '../simulator/index.ts';

async function aPod(emptyDirs: EmptyDir[]) {
  const lab = await aTalosLab({ controlPlanes: 1, workers: 0 });
  onTestFinished(() => lab[Symbol.asyncDispose]());
  const { world } = lab.lab;
  const { workloads } = world.kubernetes;
  workloads.add(world, { name: 'proxy', emptyDirs });
  const pod = workloads.pods.find(({ app }) => app === 'proxy');
  const client = lab.client('cp1');
  const volumes = `/var/lib/kubelet/pods/${pod.uid}/volumes/kubernetes.io~`;
  const path = `/api/v1/namespaces/default/pods/${pod.name}`;
  const api = (method: 'GET' | 'PATCH', body?: object) =>
    Object(answer(world, lab.machine('cp1'), { method, path, query: {}, body }).body);
  return {
    world,
    pod,
    client,
    volumes,
    api,
    files: (name: string) => Array.fromAsync(client.filesBelow(`${volumes}empty-dir/${name}`)),
  };
}

describeReal("a pod's volumes in a lab", { loopback: true }, () => {
  it('lists the files of each emptyDir with their times, and counts the calls', async () => {
    const { world, files, api } = await aPod([
      { name: 'data', holds: 'database' },
      { name: 'config', holds: 'init-file' },
      { name: 'work', holds: 'nothing' },
      { name: 'broken', holds: 'unlistable' },
      { name: 'damaged', holds: 'unreadable' },
    ]);
    const finishedAt = Date.parse(api('GET').status.initContainerStatuses[0].state.terminated.finishedAt);
    const ages = async (name: string) =>
      (await files(name)).map((each) => [each.size > 0, each.modifiedAt > finishedAt]);

    expect(await ages('data')).toEqual([
      [false, true],
      [true, true],
    ]);
    expect(await ages('config')).toEqual([[true, false]]);
    expect(await files('work')).toEqual([]);
    await expect(files('broken')).rejects.toThrow('input/output error');
    await expect(files('damaged')).rejects.toThrow('wal: input/output error');
    await expect(files('other')).rejects.toThrow('no such file or directory');
    expect(world.listings).toHaveLength(6);
  });

  it('keeps the files through a restart of the container, and not through a reboot', async () => {
    const { pod, client, files, api } = await aPod([{ name: 'data', holds: 'file' }]);
    const before = await files('data');
    const status = () => api('GET').status.containerStatuses[0];
    const name = `default/${pod.name}:proxy`;

    await client.stopContainer(name);
    await client.stopContainer(name);
    expect(status().restartCount, 'by its name alone, Talos takes the container that has exited').toBe(1);
    await client.stopContainer(`${name}:${status().containerID.replace('containerd://', '')}`);
    expect(status().restartCount).toBe(2);
    expect(await files('data')).toEqual(before);

    await client.reboot('DEFAULT');
    await expect.poll(() => files('data').catch(String)).toMatch('no such file or directory');
  });

  it("rewrites a pod's ca.crt late, or as soon as the pod is annotated", async () => {
    const { world, pod, client, volumes, api } = await aPod([{ name: 'data', holds: 'file' }]);
    const { rootCas } = world.kubernetes;
    const read = async () => String(await client.readFile(`${volumes}projected/token/ca.crt`));
    pod.ca = 'an earlier CA';

    await expect.poll(() => pod.syncsAt).toBeGreaterThan(0);
    pod.syncsAt = Number.POSITIVE_INFINITY;
    expect(await read()).toBe('an earlier CA');
    api('PATCH', { metadata: { annotations: { note: 'now' } } });

    expect(api('GET').metadata.annotations).toEqual({ note: 'now' });
    await expect.poll(read).toBe(rootCas.get('default'));
  });
});
